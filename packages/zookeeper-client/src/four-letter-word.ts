import type { Address, Clock, Network } from '@vivarium/platform'
import { type ClientTls, overTls } from './tls.ts'

const defaultMaxBytes = 4 * 1024 * 1024

/**
 * Sends a four-letter word such as `ruok`, `srvr` or `mntr` to a server, and returns its reply.
 *
 * Rejects if the reply takes longer than `timeoutMs` or is larger than `maxBytes` (default: 4 MiB).
 */
export async function fourLetterWord(
  address: Address,
  word: string,
  options: {
    network: Network
    clock: Clock
    timeoutMs: number
    maxBytes?: number
    tls?: ClientTls | undefined
  },
): Promise<string> {
  const { network, clock, timeoutMs, maxBytes = defaultMaxBytes } = options
  if (!/^[a-z]{4}$/.test(word)) throw new Error(`"${word}" is not a four-letter word`)
  const name = `${address.host}:${address.port}`
  const startMs = clock.monotonicMs()
  const connection = await overTls(network, options.tls).connect(address, { timeoutMs })
  return await new Promise<string>((resolve, reject) => {
    const chunks: Buffer[] = []
    let sizeBytes = 0
    const leftMs = Math.max(0, timeoutMs - (clock.monotonicMs() - startMs))
    const timer = clock.after(leftMs, () => {
      reject(new Error(`${name} did not reply to ${word} within ${timeoutMs} ms`))
      connection.destroy()
    })
    connection.onData = chunk => {
      sizeBytes += chunk.length
      chunks.push(chunk)
      if (sizeBytes <= maxBytes) return
      reject(new Error(`the reply of ${name} to ${word} is larger than ${maxBytes} bytes`))
      connection.destroy()
    }
    connection.onClose = error => {
      timer.cancel()
      if (error !== null) reject(error)
      else resolve(Buffer.concat(chunks).toString('utf8'))
    }
    connection.write(Buffer.from(word, 'latin1'))
  })
}
