import { readFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { ConfigError, decodeText, formatAddress, isWildcard, type Network } from '@vivarium/platform'
import { connectionOver } from '@vivarium/platform/node'

export const secretVariable = 'VIVARIUM_MONITOR_SECRET'
const fileVariable = `${secretVariable}_FILE`
export const secretFix = `set ${secretVariable} for the monitors, servers and agents, for example to the output of \`openssl rand -hex 32\``

/** A short secret is unsafe: one attempted handshake lets an attacker test guesses offline. */
const minSecretLength = 16
/**
 * The well-known secret that is used when no secret is configured. It gives no protection, and exists only so
 * that all processes speak the same protocol.
 */
const publicSecret = 'a cluster without credentials'
const handshakeTimeout = 5_000
/** Maximum number of open connections, including connections that have not finished their TLS handshake. */
const maxSockets = 256
/**
 * TLS settings that use ephemeral keys, and that make both sides prove that they know the shared secret. TLS
 * 1.3 is excluded, because it would let a server present a certificate instead of that proof.
 */
const protocol = {
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.2',
  ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
} as const

/**
 * Returns the configured monitoring secrets, which are separated by commas or line breaks. A process connects
 * with the first secret and accepts every secret, so that secrets can be rotated without downtime.
 */
export function readMonitorSecrets(env: NodeJS.ProcessEnv = process.env): string[] {
  const path = env[fileVariable]
  const key = path ? fileVariable : secretVariable
  let text = env[secretVariable] ?? ''
  try {
    if (path) text = decodeText(readFileSync(path))
  } catch (error) {
    const problem = `cannot be read: ${(error as Error).message}`
    throw new ConfigError({ key, value: path, problem, fix: 'name a file that holds the secret' })
  }
  const secrets = text.split(/[,\n]/).flatMap(secret => secret.trim() || [])
  if (secrets.some(({ length }) => length < minSecretLength) || (path && secrets.length === 0)) {
    const problem = `has a secret of fewer than ${minSecretLength} characters`
    throw new ConfigError({ key, problem, fix: 'use the output of `openssl rand -hex 32`' })
  }
  return secrets
}

/**
 * Returns a network that uses TLS with a pre-shared key, both to encrypt connections and to authenticate both
 * ends.
 */
export function secretNetwork(
  secrets: readonly string[],
  onRefused: (host: string) => void = () => {},
): Network {
  const tls = process.getBuiltinModule('node:tls')
  const { createHmac } = process.getBuiltinModule('node:crypto')
  const keys = (secrets.length > 0 ? secrets : [publicSecret]).map(secret => {
    const derive = (purpose: string) => createHmac('sha256', secret).update(purpose).digest()
    return { psk: derive('key'), identity: derive('identity').toString('hex', 0, 8) }
  })
  return {
    listen: ({ host, port }, onConnection) =>
      new Promise((resolve, reject) => {
        const server = tls.createServer({
          ...protocol,
          handshakeTimeout,
          noDelay: true,
          pskCallback: (socket, asked) => {
            const key = keys.find(({ identity }) => identity === asked)
            if (key === undefined) onRefused(socket.remoteAddress?.replace(/^::ffff:/, '') ?? '')
            return key?.psk ?? null
          },
        })
        server.maxConnections = maxSockets
        server.on('secureConnection', socket => onConnection(connectionOver(socket)))
        server.on('tlsClientError', (_, socket) => socket.destroy())
        // Reject if listening fails. Later errors, such as EMFILE while accepting a connection, are ignored,
        // because the server can still accept further connections.
        server.on('error', reject)
        server.listen({ port, ...(!isWildcard(host) && { host }) }, () =>
          resolve({
            address: { host, port: (server.address() as AddressInfo).port },
            close: async () => void server.close(),
          }),
        )
      }),

    connect: (address, { timeoutMs }) =>
      new Promise((resolve, reject) => {
        const where = formatAddress(address)
        const checkServerIdentity = () => undefined
        const socket = tls.connect({
          ...address,
          ...protocol,
          pskCallback: () => keys[0]!,
          checkServerIdentity,
        })
        const timer = setTimeout(
          () => socket.destroy(new Error(`no connection to ${where} within ${timeoutMs} ms`)),
          timeoutMs,
        )
        const fail = (error: NodeJS.ErrnoException) => {
          clearTimeout(timer)
          if (error.code?.includes('UNKNOWN_PSK_IDENTITY'))
            return reject(new Error(`${where} has another ${secretVariable} than this process`))
          const isForeign = error.code?.startsWith('ERR_SSL_') || error.code === 'EPROTO'
          reject(
            isForeign
              ? new Error(`${where} is not the monitoring port of a server, agent or monitor`)
              : error,
          )
        }
        socket.once('error', fail)
        socket.once('secureConnect', () => {
          clearTimeout(timer)
          socket.off('error', fail)
          resolve(connectionOver(socket.setNoDelay(true)))
        })
      }),
  }
}
