import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { isIP } from 'node:net'
import forge from 'node-forge'

/** A private key and its certificate, as PEM text. */
export interface Certified {
  readonly key: string
  readonly certificate: string
}

export interface CertificateOptions {
  /** Common name (CN) of the owner. If it is empty, the certificate has no distinguished name. */
  readonly name: string
  /** Host names and addresses of a server. */
  readonly hosts?: readonly string[]
  /** Signs the certificate. Without one, the certificate is a self-signed CA. */
  readonly authority?: Certified
  readonly from: Date
  readonly until: Date
}

/** Generates a private key and a certificate for it: for clusters on one machine, and for tests. */
export function makeCertificate({ name, hosts = [], authority, from, until }: CertificateOptions): Certified {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  })
  const certificate = forge.pki.createCertificate()
  certificate.publicKey = forge.pki.publicKeyFromPem(publicKey)
  // The first bit must be 0, or the number is negative.
  certificate.serialNumber = `01${randomBytes(15).toString('hex')}`
  certificate.validity.notBefore = from
  certificate.validity.notAfter = until
  const subject = name === '' ? [] : [{ name: 'commonName', value: name }]
  const issuer = authority && forge.pki.certificateFromPem(authority.certificate)
  certificate.setSubject(subject)
  certificate.setIssuer(issuer?.subject.attributes ?? subject)
  certificate.setExtensions(authority === undefined ? authorityExtensions : extensionsFor(hosts))
  certificate.sign(forge.pki.privateKeyFromPem(authority?.key ?? privateKey), forge.md.sha256.create())
  return { key: privateKey, certificate: forge.pki.certificateToPem(certificate).replaceAll('\r', '') }
}

const authorityExtensions = [
  { name: 'basicConstraints', cA: true, critical: true },
  { name: 'keyUsage', keyCertSign: true, cRLSign: true, critical: true },
  { name: 'subjectKeyIdentifier' },
]

function extensionsFor(hosts: readonly string[]): object[] {
  const dnsName = 2
  const address = 7
  return [
    { name: 'basicConstraints', cA: false },
    { name: 'keyUsage', digitalSignature: true, keyEncipherment: true, critical: true },
    { name: 'extKeyUsage', serverAuth: true, clientAuth: true },
    ...(hosts.length === 0
      ? []
      : [
          {
            name: 'subjectAltName',
            altNames: hosts.map(host =>
              isIP(host) ? { type: address, ip: host } : { type: dnsName, value: host },
            ),
          },
        ]),
  ]
}
