import { nearest } from '@vivarium/platform'

/** Warns of unknown options. Throws if one asks for TLS or authentication that the connection would lack. */
export function checkOptionNames(
  options: { tls?: unknown; sasl?: unknown; auth?: unknown; kerberos?: unknown },
  known: object,
): void {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || Object.hasOwn(known, name)) continue
    if (value && !options.tls && /^(use|enable)?(ssl|tls|tsl)|secure$|^(ca|cert)$/i.test(name))
      throw new TypeError(
        `the unknown option ${name} asks for TLS, but the connection would be unencrypted: use the tls option`,
      )
    if (
      value &&
      !options.sasl &&
      !options.auth &&
      !options.kerberos &&
      /^(sasl|user|password|credentials|kerberos|krb|gssapi|keytab|principal)/i.test(name)
    )
      throw new TypeError(
        `the unknown option ${name} asks for authentication, but the client would not authenticate: use the sasl or auth option`,
      )
    const meant = nearest(name, Object.keys(known))
    process.emitWarning(
      `ZooKeeper has no option ${name} and ignores it${meant === null ? '' : `; did you mean ${meant}?`}`,
      'ZooKeeperWarning',
    )
  }
}
