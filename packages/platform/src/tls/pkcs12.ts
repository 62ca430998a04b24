import forge from 'node-forge'

/** Java marks a certificate that was imported as trusted with this attribute. The parser drops unnamed attributes. */
forge.pki.oids['2.16.840.1.113894.746875.1.1'] = 'trustedKeyUsage'

/**
 * Reads all certificates and the first private key of a PKCS12 store. Node's own reader is not enough,
 * because it requires a private key, which trust stores do not have.
 */
export function readPkcs12(
  bytes: Buffer,
  passwords: { store: string | null; key: string | null },
): { key: string | null; certificates: Buffer[]; anchors: Buffer[] } {
  let key: string | null = null
  const certificates: Buffer[] = []
  const imported: Buffer[] = []
  const ofKeys: Buffer[] = []
  for (const bag of bagsOf(bytes, passwords.store ?? '')) {
    // The parser knows only RSA. It leaves the ASN.1 structure of other keys and certificates as it is.
    if (bag.type === forge.pki.oids.certBag) {
      const asn1 = bag.cert ? forge.pki.certificateToAsn1(bag.cert) : bag.asn1
      const der = derOf(asn1)
      certificates.push(der)
      if ('trustedKeyUsage' in bag.attributes) imported.push(der)
      else if ('localKeyId' in bag.attributes) ofKeys.push(der)
    } else if (bag.type === forge.pki.oids.pkcs8ShroudedKeyBag || bag.type === forge.pki.oids.keyBag) {
      const info = bag.key ? forge.pki.wrapRsaPrivateKey(forge.pki.privateKeyToAsn1(bag.key)) : bag.asn1
      key ??= forge.pki.privateKeyInfoToPem(info)
    }
  }
  // A store without a key can only be meant as a trust store, although OpenSSL writes it without Java's attribute.
  if (key === null) return { key, certificates, anchors: certificates }
  // If no certificate is linked to the key, Java takes the first.
  return {
    key,
    certificates,
    anchors: [...imported, ...(ofKeys.length > 0 ? ofKeys : certificates.slice(0, 1))],
  }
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
