import forge from 'node-forge'

/**
 * Reads all certificates and the first private key of a PKCS12 store. Node's own reader is not enough,
 * because it requires a private key, which trust stores do not have.
 */
export function readPkcs12(
  bytes: Buffer,
  passwords: { store: string | null; key: string | null },
): { key: string | null; certificates: Buffer[] } {
  let key: string | null = null
  const certificates: Buffer[] = []
  for (const bag of bagsOf(bytes, passwords.store ?? '')) {
    // The parser knows only RSA. It leaves the ASN.1 structure of other keys and certificates as it is.
    if (bag.type === forge.pki.oids.certBag) {
      const asn1 = bag.cert ? forge.pki.certificateToAsn1(bag.cert) : bag.asn1
      certificates.push(derOf(asn1))
    } else if (bag.type === forge.pki.oids.pkcs8ShroudedKeyBag || bag.type === forge.pki.oids.keyBag) {
      const info = bag.key ? forge.pki.wrapRsaPrivateKey(forge.pki.privateKeyToAsn1(bag.key)) : bag.asn1
      key ??= forge.pki.privateKeyInfoToPem(info)
    }
  }
  return { key, certificates }
}

function bagsOf(bytes: Buffer, password: string): forge.pkcs12.Bag[] {
  try {
    const asn1 = forge.asn1.fromDer(bytes.toString('latin1'))
    const store = forge.pkcs12.pkcs12FromAsn1(asn1, false, password)
    return store.safeContents.flatMap(({ safeBags }) => safeBags)
  } catch (cause) {
    throw new Error('cannot be read: wrong password, or corrupt', { cause })
  }
}

function derOf(asn1: forge.asn1.Asn1): Buffer {
  return Buffer.from(forge.asn1.toDer(asn1).getBytes(), 'latin1')
}
