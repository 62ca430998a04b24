import type { Address } from '@vivarium/platform'

const timeoutMs = 2_000

/**
 * Whether the server at this address expects TLS. Use it to diagnose a failed plaintext connection. A server
 * that rejects the handshake also counts, as long as its response is a TLS message.
 */
export function speaksTls({ host, port }: Address): Promise<boolean> {
  // Loaded only here, so that commands start faster.
  const { connect } = process.getBuiltinModule('node:tls')
  return new Promise(resolve => {
    // Nothing is sent but the first message of a handshake, so the server's certificate does not matter.
    const socket = connect({ host, port, rejectUnauthorized: false, timeout: timeoutMs })
    const end = (isSo: boolean) => {
      resolve(isSo)
      socket.destroy()
    }
    socket.once('secureConnect', () => {
      resolve(true)
      // Lets the server finish the handshake, which it would otherwise report as a failed one.
      socket.end()
    })
    socket.on('timeout', () => end(false))
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => end(code.includes('ALERT')))
    socket.once('close', () => end(false))
  })
}
