import type { X509Certificate } from 'node:crypto'
import type { LookupFunction, Socket } from 'node:net'
import type { SecureContext, SecureContextOptions, Server, TLSSocket } from 'node:tls'
import { isDeepStrictEqual } from 'node:util'
import type { Address } from '../network.ts'
import type { TlsClient, TlsIdentity, TlsServer } from '../tls/settings.ts'
import { subjectNameOf } from '../tls/subject-name.ts'

/** Loaded only for connections with TLS, so that commands without them start faster. */
const nodeTls = () => process.getBuiltinModule('node:tls')

/** Clients that take longer for the handshake are disconnected. */
const handshakeMs = 10_000

/** Node's options for a key, its certificates and the trusted ones. */
export function contextOptions(identity: TlsIdentity): SecureContextOptions {
  const { key, certificates, trusted, versions, ciphers } = identity
  const [oldest, newest] = [versions.toSorted()[0], versions.toSorted().at(-1)] as TlsVersion[]
  return {
    ...(key === null ? {} : { key, cert: certificates.join('') }),
    // As in Java, every entry of a trust store is an anchor, even an issuing CA or the peer's own certificate.
    ...(trusted === null ? {} : { ca: [...trusted], allowPartialTrustChain: true }),
    ...(oldest === undefined ? {} : { minVersion: oldest, maxVersion: newest! }),
    ...(ciphers.length === 0 ? {} : { ciphers: ciphers.join(':') }),
    ...(ciphers.some(name => name.startsWith('DHE-')) && { dhparam: 'auto' }),
  }
}

type TlsVersion = NonNullable<SecureContextOptions['minVersion']>

/**
 * Returns a TLS server. Pass it sockets by emitting `connection` events. For each socket, the server performs
 * the TLS handshake and then calls `onConnection`, unless the client has presented an invalid certificate.
 */
export function tlsServer(
  tls: TlsServer,
  onConnection: (socket: TLSSocket) => void,
  handshakeTimeout: number = handshakeMs,
): Server {
  const server = nodeTls().createServer({
    ...contextOptions(tls),
    requestCert: tls.clientAuth !== 'none',
    // `certificateProblem` below decides instead, because it also knows the reason.
    rejectUnauthorized: false,
    handshakeTimeout,
  })
  honourPartialTrustChains(server, contextOptions(tls))
  let applied = contextOptions(tls)
  server.prependListener('connection', () => {
    const current = contextOptions(tls.current ?? tls)
    if (!isDeepStrictEqual(current, applied)) server.setSecureContext(current)
    applied = current
  })
  server.on('secureConnection', socket => {
    socket.allowHalfOpen = true
    const problem = certificateProblem(socket, tls.clientAuth)
    if (problem === null) return onConnection(socket)
    tls.onRefused(socket.remoteAddress ?? '', problem)
    socket.on('error', () => {})
    socket.destroy()
  })
  server.on('tlsClientError', (error, socket) => {
    tls.onRefused(hostOf(socket), explain(error))
    // Node leaves the socket open after a timeout.
    socket.destroy()
  })
  return server
}

/**
 * Node's servers drop the option `allowPartialTrustChain`, so this applies it to their context, which is in the
 * undocumented field `_sharedCreds`. `trust-stores.test.ts` fails if that stops working. Bun and Deno lack the
 * field. Their servers then accept only chains that end in a trusted root, so they trust less, and never more.
 */
function honourPartialTrustChains(server: Server, initial: SecureContextOptions): void {
  const apply = ({ allowPartialTrustChain }: SecureContextOptions) => {
    if (allowPartialTrustChain)
      (
        server as Server & { _sharedCreds?: SecureContext }
      )._sharedCreds?.context?.setAllowPartialTrustChain?.()
  }
  apply(initial)
  const replace = server.setSecureContext.bind(server)
  server.setSecureContext = options => {
    replace(options)
    apply(options)
  }
}

/** First byte of every TLS connection: a record that belongs to the handshake. */
const handshakeRecord = 0x16

/**
 * Peeks at the first byte of a connection. Hands the socket to the TLS server if that byte starts a
 * handshake, and otherwise to `onPlain`.
 */
export function dispatchByProtocol(socket: Socket, secure: Server, onPlain: (socket: Socket) => void): void {
  const timer = setTimeout(() => socket.destroy(), handshakeMs)
  const ignore = () => {}
  socket.on('error', ignore)
  socket.once('close', () => clearTimeout(timer))
  socket.once('readable', () => {
    clearTimeout(timer)
    const first = socket.read() as Buffer | null
    if (first === null) return socket.destroy()
    socket.unshift(first)
    if (first[0] === handshakeRecord) {
      socket.off('error', ignore)
      // A client that gives up during the handshake should not keep its socket until the timeout.
      socket.allowHalfOpen = false
      secure.emit('connection', socket)
    } else onPlain(socket)
  })
}

/**
 * The address of a client whose socket has closed. Only the underlying TCP socket, which is in the
 * undocumented field `_parent`, still knows that address.
 */
function hostOf(socket: TLSSocket & { _parent?: Socket }): string {
  return socket.remoteAddress ?? socket._parent?.remoteAddress ?? ''
}

function certificateProblem(socket: TLSSocket, clientAuth: TlsServer['clientAuth']): string | null {
  if (clientAuth === 'none' || socket.authorized) return null
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined) return clientAuth === 'required' ? 'the client has no certificate' : null
  // The type says Error, but Node gives the code alone.
  const code = String(socket.authorizationError)
  return `the client's certificate (${nameOf(certificate) || 'without a name'}) was rejected: ${reasons[code] ?? code}`
}

const reasons: Readonly<Record<string, string>> = {
  CERT_SIGNATURE_FAILURE: 'it is not signed by a trusted CA',
  INVALID_PURPOSE: 'it is not valid for this purpose',
  // Node has no code for OpenSSL's complaints about weak algorithms.
  UNSPECIFIED: 'its chain may have a key below 2048 bits, or a signature with SHA-1',
  CERT_HAS_EXPIRED: 'it has expired',
  CERT_NOT_YET_VALID: 'it is not valid yet',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'it is not signed by a trusted CA',
  SELF_SIGNED_CERT_IN_CHAIN: 'it is not signed by a trusted CA',
  UNABLE_TO_GET_ISSUER_CERT: 'it is not signed by a trusted CA',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'it is not signed by a trusted CA',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'it is not signed by a trusted CA',
  ERR_TLS_CERT_ALTNAME_INVALID: 'it does not match the host name',
}

function explain(error: Error): string {
  const { code = '' } = error as NodeJS.ErrnoException
  if (code === 'ERR_SSL_HTTP_REQUEST' || code === 'ERR_SSL_WRONG_VERSION_NUMBER')
    return 'the client does not use TLS'
  if (code === 'ERR_SSL_PACKET_LENGTH_TOO_LONG' || code === 'ERR_SSL_BAD_RECORD_TYPE')
    return 'the client does not use TLS'
  if (code === 'ECONNRESET') return 'the client closed the connection during the TLS handshake'
  if (code === 'ERR_TLS_HANDSHAKE_TIMEOUT') return 'the client did not finish the TLS handshake in time'
  const [, alert] = /ALERT_(.*(?:CERTIFICATE|UNKNOWN_CA).*)/.exec(code) ?? []
  if (alert !== undefined)
    return `the client rejected this server's certificate: ${alert.replaceAll('_', ' ').toLowerCase()}`
  return `the TLS handshake failed: ${reasons[code] ?? code.replace('ERR_SSL_', '').replaceAll('_', ' ').toLowerCase()}`
}

const ignoreHost = (): Error | undefined => undefined

/** Starts a connection. It emits `secureConnect` when the server's certificate has been accepted. */
export function tlsConnect({ host, port }: Address, tls: TlsClient, lookup: LookupFunction): TLSSocket {
  const socket = nodeTls().connect({
    host,
    port,
    lookup,
    ...contextOptions(tls),
    // Servers choose their certificate by this name (SNI). It cannot be an IP address.
    ...(/^[\d.]+$|:/.test(host) ? {} : { servername: host }),
    ...(tls.checksHost ? {} : { checkServerIdentity: ignoreHost }),
  })
  return socket.setNoDelay(true)
}

/** Explains a problem with a server's certificate. Returns other errors unchanged. */
export function explainServer(error: Error, { host, port }: Address, hostMismatchFix?: string): Error {
  const { code = '' } = error as NodeJS.ErrnoException
  const reason = reasons[code]
  if (reason === undefined) return error
  const fix = code === 'ERR_TLS_CERT_ALTNAME_INVALID' && hostMismatchFix ? `. Fix: ${hostMismatchFix}` : ''
  return new Error(`the certificate of ${host}:${port} was rejected: ${reason}${fix}`, { cause: error })
}

/** Returns the subject of the peer's valid certificate, as Java writes it and under its former name. */
export function peerNamesOf(socket: TLSSocket): { name: string; formerName: string } | undefined {
  const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined
  return certificate && { name: subjectNameOf(certificate.raw), formerName: nameOf(certificate) }
}

/** Checks a client's certificate against a host name, as a client checks the certificate of a server. */
export function isCertifiedAs(socket: TLSSocket, host: string): boolean {
  const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined
  return (
    certificate !== undefined &&
    nodeTls().checkServerIdentity(host, certificate.toLegacyObject()) === undefined
  )
}

/**
 * The subject in OpenSSL's words. Empty if the certificate has no subject: Node then returns undefined,
 * contrary to its type.
 */
function nameOf({ subject = '' }: Pick<X509Certificate, 'subject'>): string {
  return subject
    .split('\n')
    .reverse()
    .map(part => part.replaceAll(' + ', '+'))
    .join(',')
}
