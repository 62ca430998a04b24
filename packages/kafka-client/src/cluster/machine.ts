import { isIP, type Socket } from 'node:net'
import type { ConnectionOptions as TlsOptions } from 'node:tls'
import type { Address, Connection } from '@vivarium/platform'
import { simulatedProcess } from '@vivarium/platform/internal'
import { connectionOver, nodeClock, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { asError, ConnectionError, KafkaError } from '../common/errors.ts'

/**
 * The client's default network, clock and random source. Inside a simulation, the network and the clock are
 * simulated. `nodeRandom` needs no switch here, because the simulation intercepts the functions that it
 * calls.
 */
export const machine = {
  get network() {
    return simulatedProcess()?.kafka ?? nodeNetwork
  },
  get clock() {
    return simulatedProcess()?.clock ?? nodeClock
  },
  random: nodeRandom,
}

/** Connects with the program's own function. */
export function connectWith(
  openSocket: (broker: Address) => Promise<Socket>,
  { host, port }: Address,
  timeoutMs: number,
): Promise<Connection> {
  return new Promise((resolve, reject) => {
    let isLate = false
    const refuse = (error: unknown) => {
      isLate = true
      clearTimeout(timer)
      reject(new ConnectionError(`${host}:${port}: ${asError(error).message}`, error))
    }
    const timer = setTimeout(() => refuse(new Error(`no connection within ${timeoutMs} ms`)), timeoutMs)
    const open = async () => {
      const socket = await openSocket({ host, port })
      clearTimeout(timer)
      if (isLate) socket.destroy()
      else resolve(connectionOver(socket.setNoDelay(true)))
    }
    open().catch(refuse)
  })
}

/** Connects with TLS. Accepts all of Node's options, unlike `Network`. */
export function connectTls(
  { host, port }: Address,
  tls: TlsOptions | true,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<Connection> {
  // Loaded only for connections with TLS, so that programs without them start faster.
  const { connect } = process.getBuiltinModule('node:tls')
  return new Promise((resolve, reject) => {
    const socket = connect({
      host,
      port,
      // Servers choose their certificate by this name, which cannot be an address.
      ...(isIP(host) === 0 && { servername: host }),
      ...(tls === true ? {} : tls),
    })
    const refuse = (error: Error) => {
      clearTimeout(timer)
      socket.destroy()
      // Trying again would not change the certificate.
      reject(
        socket.authorizationError
          ? new KafkaError(`the certificate of ${host}:${port} is refused: ${error.message}`, {
              cause: error,
            })
          : new ConnectionError(`${host}:${port}: ${error.message}`, error),
      )
    }
    const timer = setTimeout(() => refuse(new Error(`no connection within ${timeoutMs} ms`)), timeoutMs)
    const cancel = () => refuse(signal!.reason)
    signal?.addEventListener('abort', cancel)
    socket.once('error', refuse)
    socket.once('secureConnect', () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', cancel)
      socket.off('error', refuse)
      socket.setNoDelay(true)
      resolve(connectionOver(socket))
    })
  })
}
