import type { Address } from '@vivarium/platform'

const timeoutMs = 2_000

/**
 * Whether a server that did not understand a client expects TLS. It may refuse the handshake, as long as it
 * responds in TLS.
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
