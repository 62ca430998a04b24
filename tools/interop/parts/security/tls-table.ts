// Certificates, stores and settings with which a client and a server meet. The server always demands a certificate.
import { generateKeyPairSync } from 'node:crypto'
import { type Issued, issue, oids } from '../../../../packages/test-support/src/company-certificates.ts'

export interface Side {
  own: Issued
  trusted: Issued[]
  /** The format of both stores. */
  format: 'PEM' | 'JKS' | 'PKCS12' | 'JCEKS'
  /** Whether one file is both key store and trust store. */
  isOneFile?: boolean
  /** Whether the JVM's flags name the trust store, instead of the settings. */
  trustsByFlags?: boolean
  password: string
  /** By Kafka's names, without `ssl.`. */
  settings: Record<string, string>
}

/** A deliberate difference from Java. */
interface Exception {
  /** Matches our message, if we refuse what Java accepts. */
  refusal?: RegExp
  /** Whether we may accept what Java refuses. */
  mayAccept?: boolean
  /** Whether we must accept it, although Java refuses it. */
  mustAccept?: boolean
}

export interface Row extends Exception {
  title: string
  host?: string
  /** System properties of both sides. */
  flags?: Record<string, string>
  server?: Partial<Side>
  client?: Partial<Side>
}

const keyPair = (modulusLength = 2048) => generateKeyPairSync('rsa', { modulusLength })
const named = (name: string, options: Parameters<typeof issue>[1] = {}) => issue([[oids.CN, name]], options)
const root = named('Root', { isCa: true })
const issuing = named('Issuing', { issuer: root, isCa: true })
const other = named('Other', { issuer: root, isCa: true })
const keys = keyPair()
const leaf = (name: string, options: Parameters<typeof issue>[1] = {}) =>
  named(name, { issuer: issuing, keys, ...options })
const app = leaf('app')
const [one, two] = [named('Unknown'), named('Unknown')]

export const usualSide: Side = {
  own: app,
  trusted: [root],
  format: 'PEM',
  password: 'changeit',
  settings: {},
}

const altNames = (...altNames: object[]) => ({ name: 'subjectAltName', altNames })
const [address, dns] = [{ type: 7, ip: '127.0.0.1' }, (value: string) => ({ type: 2, value })]
const extended = (extension: object) => leaf('app', { extensions: [altNames(address), extension] })
const expired = named('old', { isExpired: true })
const expiredRoot = named('Old root', { isCa: true, isExpired: true })

type Trust = [title: string, trusted: Issued[], peer: Issued, exception?: Exception]
const inEveryFormat: Trust[] = [
  ['an issuing CA', [issuing], app],
  ['the sibling of an issuing CA', [issuing], leaf('stranger', { issuer: other })],
  // Java's servers would accept this client, but Java's client does not offer its certificate.
  ['the peer’s own certificate', [app], app, { mayAccept: true }],
  // Apache ZooKeeper keeps only the last of the namesakes in a PEM file.
  ['the first of two namesakes', [one, two], one, { mayAccept: true }],
  ['the second of two namesakes', [one, two], two],
]
const inPem: Trust[] = [
  ['a namesake that is not trusted', [one], two],
  ['a certificate that a trusted peer has signed', [one], leaf('admin', { issuer: one })],
  ['an expired certificate', [root], leaf('old', { isExpired: true })],
  // Java does not check the dates of an anchor.
  ['an expired certificate that is an anchor', [expired], expired, { refusal: /has expired/ }],
  ['an expired root', [expiredRoot], leaf('app', { issuer: expiredRoot }), { refusal: /has expired/ }],
  ['a chain without its issuing CA', [root], { ...app, chain: app.chain.slice(0, 1) }],
  ['a chain that the trust store completes', [root, issuing], { ...app, chain: app.chain.slice(0, 1) }],
  ['a certificate for servers only', [root], extended({ name: 'extKeyUsage', serverAuth: true })],
  ['a certificate for clients only', [root], extended({ name: 'extKeyUsage', clientAuth: true })],
  [
    'a key that may not sign',
    [root],
    extended({ name: 'keyUsage', keyEncipherment: true }),
    { mayAccept: true },
  ],
  ['an unknown critical extension', [root], extended({ id: '1.2.3.4', critical: true, value: '\x05\x00' })],
  ['a signature with SHA-1', [root], leaf('app', { digest: 'sha1' }), { refusal: /SHA-1|too weak/ }],
  ['a signature with MD5', [root], leaf('app', { digest: 'md5' })],
  ['a key of 1024 bits', [root], leaf('app', { keys: keyPair(1024) }), { refusal: /location=.* too weak/ }],
  ['a key of 512 bits', [root], leaf('app', { keys: keyPair(512) })],
]

function judged(format: Side['format'], [title, trusted, own, exception]: Trust): Row[] {
  const [judge, peer] = [
    { trusted, format },
    { own, format },
  ]
  return [
    { title: `${title} in ${format}, at a server`, server: judge, client: peer, ...exception },
    { title: `${title} in ${format}, at a client`, server: peer, client: judge, ...exception },
  ]
}

/** The own key's chain has the issuing CA, which is not trusted unless it is also imported. */
const inOneFile: Trust[] = [
  ['a stranger from the CA of the own key', [], leaf('admin')],
  ['a stranger from the CA of the own key, beside another CA', [other], leaf('admin')],
  ['a peer from the imported CA of the own key', [issuing], leaf('admin')],
  ['a peer from another imported CA', [other], leaf('friend', { issuer: other })],
  ['a peer with the own certificate', [], app, { mayAccept: true }],
]

function judgedWithOneFile(format: Side['format'], [title, trusted, own, exception]: Trust): Row[] {
  const [judge, peer] = [{ trusted, format, isOneFile: true }, { own }]
  return [
    { title: `${title} with one ${format} file, at a server`, server: judge, client: peer, ...exception },
    { title: `${title} with one ${format} file, at a client`, server: peer, client: judge, ...exception },
  ]
}

const hostNames: [title: string, host: string, own: Issued][] = [
  ['a name in the subject', 'localhost', leaf('localhost', { extensions: [] })],
  ['a name in the subject, beside an address', 'localhost', leaf('localhost')],
  [
    'a name in the subject, beside another name',
    'localhost',
    leaf('localhost', { extensions: [altNames(dns('b'))] }),
  ],
  ['a name in capitals', 'localhost', leaf('a', { extensions: [altNames(dns('LOCALHOST'))] })],
  ['a lone wildcard', 'localhost', leaf('a', { extensions: [altNames(dns('*'))] })],
  ['an address in the subject', '127.0.0.1', leaf('127.0.0.1', { extensions: [] })],
  ['an address as a name', '127.0.0.1', leaf('a', { extensions: [altNames(dns('127.0.0.1'))] })],
  ['another host', 'localhost', app],
]

const [aes128, aes256] = ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384']
const chacha = 'TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256'
const only = (version: string, suites?: string) => ({
  'enabled.protocols': version,
  ...(suites && { 'cipher.suites': suites }),
})
const settings: [own: Record<string, string>, peer?: Record<string, string>, exception?: Exception][] = [
  [only('TLSv1.2'), only('TLSv1.3')],
  [only('TLSv1.2,TLSv1.1,TLSv1'), only('TLSv1.2')],
  [only('TLSv1.2,TLSv1.1,TLSv1'), only('TLSv1.1')],
  [only('TLSv1.2,SSLv2Hello'), {}, { mayAccept: true }],
  [only('TLSv1.2,SSLv3')],
  [only('TLSv1.4')],
  [{ 'cipher.suites': aes256 }],
  [{ 'cipher.suites': aes256 }, only('TLSv1.2')],
  [{ 'cipher.suites': aes256 }, only('TLSv1.3')],
  [{ 'cipher.suites': aes256 }, { 'cipher.suites': aes128 }],
  [only('TLSv1.2', aes256), only('TLSv1.2', aes128)],
  [only('TLSv1.2', `${aes128},${aes256}`), only('TLSv1.2', aes256)],
  [{ 'cipher.suites': `TLS_AES_256_GCM_SHA384,${aes256}` }, only('TLSv1.2')],
  [{ 'cipher.suites': `TLS_AES_256_GCM_SHA384,${aes256}` }, only('TLSv1.3', 'TLS_AES_128_GCM_SHA256')],
  [{ 'cipher.suites': 'TLS_AES_256_GCM_SHA384' }, only('TLSv1.2')],
  [{ 'cipher.suites': `${chacha},TLS_EMPTY_RENEGOTIATION_INFO_SCSV` }, { 'cipher.suites': chacha }],
  [{ 'cipher.suites': `${aes128},SSL_RSA_WITH_3DES_EDE_CBC_SHA` }],
  // Kafka's brokers offer this suite by default, but ZooKeeper's servers have Netty's shorter list.
  [{ 'cipher.suites': 'TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384' }, {}, { mayAccept: true }],
  [{ 'cipher.suites': 'TLS_RSA_WITH_AES_128_CBC_SHA' }, { 'cipher.suites': 'TLS_RSA_WITH_AES_128_CBC_SHA' }],
  [{ 'cipher.suites': 'TLS_DHE_RSA_WITH_AES_256_GCM_SHA384' }, {}, { mayAccept: true }],
  [{ 'cipher.suites': 'TLS_NONE' }],
]

export const revocationFlag = 'com.sun.net.ssl.checkRevocation'
const byFlags = (trusted: Issued[]): Partial<Side> => ({ trusted, format: 'JKS', trustsByFlags: true })
/** No certificate here names a revocation list, so a check of such lists refuses them all. */
const withJvmFlags: Row[] = [
  { title: 'no revocation check', flags: { [revocationFlag]: 'false' } },
  { title: 'a revocation check', flags: { [revocationFlag]: 'true' } },
  ...(['server', 'client'] as const).flatMap(side => [
    { title: `the CA in the JVM’s trust store, at a ${side}`, [side]: byFlags([root]) },
    { title: `another CA in the JVM’s trust store, at a ${side}`, [side]: byFlags([other]) },
    {
      title: `a revocation check with the JVM’s trust store, at a ${side}`,
      flags: { [revocationFlag]: 'true' },
      [side]: byFlags([root]),
    },
  ]),
]

/** The only host in the server lines of `quorumRows`. */
export const memberHost = 'one.zk.example'
const withNames = (...names: object[]) => leaf('peer', { extensions: [altNames(...names)] })
const elsewhere = { type: 7, ip: '127.0.0.9' }
const incomingPeers: [title: string, own: Issued, exception?: Exception][] = [
  ['its address', app],
  ['another address', withNames(elsewhere)],
  ['a name that resolves to its address', withNames(elsewhere, dns('localhost'))],
  ['its address as a name', withNames(dns('127.0.0.1'))],
  ['such a name in the subject', leaf('localhost', { extensions: [] })],
  [
    'such a name in the subject, beside another address',
    leaf('localhost', { extensions: [altNames(elsewhere)] }),
  ],
  ['its address in the subject', leaf('127.0.0.1', { extensions: [] })],
  ['the name of an application', leaf('Billing Service', { extensions: [] })],
  // We do not compare the address of a member, which NAT or a stale DNS record would get wrong.
  ['a wildcard for a member’s host', withNames(dns('*.zk.example')), { mustAccept: true }],
  ['a wildcard for other hosts', withNames(dns('*.apps.example'))],
]

/** A peer connects from 127.0.0.1 to the quorum port of a server. */
export const quorumRows: Row[] = [
  ...incomingPeers.map(([title, own, exception]) => ({
    title: `a peer with ${title}`,
    flags: { 'zookeeper.fips-mode': 'false' },
    client: { own },
    ...exception,
  })),
  {
    // In FIPS mode, which is Apache's default, the bare SSLEngine of Handshakes.java checks no host.
    title: 'a peer with another address, by default',
    client: { own: withNames(elsewhere) },
    refusal: /no certificate for a host in the server lines/,
  },
  {
    title: 'a peer with another address, without hostnameVerification',
    flags: { 'zookeeper.fips-mode': 'false' },
    server: { settings: { hostnameVerification: 'false' } },
    client: { own: withNames(elsewhere) },
  },
]

const withPurposes = (purposes: object) => extended({ name: 'extKeyUsage', ...purposes })
const renewals: [title: string, own: Issued][] = [
  ['both purposes', withPurposes({ serverAuth: true, clientAuth: true })],
  ['the purpose serverAuth alone', withPurposes({ serverAuth: true })],
  ['the purpose clientAuth alone', withPurposes({ clientAuth: true })],
  ['an expired certificate', leaf('app', { isExpired: true })],
  ['another issuing CA below the trusted root', leaf('app', { issuer: other })],
  ['a CA that is not trusted', leaf('app', { issuer: named('Stranger', { isCa: true }) })],
]

/** The listener between brokers has the stores of `server`, and gets those of `client`. */
export const renewalRows: Row[] = [
  ...['required', 'none'].flatMap(clientAuth =>
    renewals.map(([title, own]) => {
      const settings = { 'client.auth': clientAuth }
      return {
        title: `${title}, with ssl.client.auth=${clientAuth}`,
        server: { settings },
        client: { own, settings },
      }
    }),
  ),
  // Apache Kafka demands that a handshake with the old certificate succeeds too.
  {
    title: 'the repair of an expired certificate',
    server: { own: leaf('app', { isExpired: true }) },
    mustAccept: true,
  },
]

export const rows: Row[] = [
  ...withJvmFlags,
  ...(['PEM', 'JKS', 'PKCS12'] as const).flatMap(format =>
    inEveryFormat.flatMap(trust => judged(format, trust)),
  ),
  ...(['JKS', 'PKCS12'] as const).flatMap(format =>
    inOneFile.flatMap(trust => judgedWithOneFile(format, trust)),
  ),
  ...inPem.flatMap(trust => judged('PEM', trust)),
  ...hostNames.map(([title, host, own]) => ({ title, host, server: { own } })),
  ...settings.flatMap(([own, peer = {}, exception]) =>
    (['server', 'client'] as const).map(side => ({
      title: `a ${side} with ${JSON.stringify(own)} and a peer with ${JSON.stringify(peer)}`,
      server: { settings: side === 'server' ? own : peer },
      client: { settings: side === 'client' ? own : peer },
      ...exception,
    })),
  ),
  ...['', 'HTTPS', 'none'].map(value => ({
    title: `another host, with the check "${value}"`,
    host: 'localhost',
    client: { settings: { 'endpoint.identification.algorithm': value } },
  })),
  ...['false', 'FALSE', 'true'].map(value => ({
    title: `another host, with hostnameVerification=${value}`,
    host: 'localhost',
    client: { settings: { hostnameVerification: value } },
  })),
  { title: 'PKCS12 that is called JKS', server: { format: 'PKCS12', settings: { 'keystore.type': 'JKS' } } },
  { title: 'JKS that is called pkcs12', server: { format: 'JKS', settings: { 'keystore.type': 'pkcs12' } } },
  {
    title: 'spaces after values',
    mayAccept: true,
    client: { format: 'JKS', settings: { 'keystore.type': 'JKS ', 'keystore.password': 'changeit ' } },
  },
  { title: 'an empty type', client: { format: 'JKS', settings: { 'keystore.type': '' } } },
  { title: 'a password with umlauts in JKS', server: { format: 'JKS', password: 'größer' } },
  { title: 'JCEKS', server: { format: 'JCEKS' }, refusal: /type=JCEKS is unknown/ },
]
