// Options reach a worker thread by structured cloning, which copies no functions. Functions that may be
// asynchronous stay in the main thread, and the worker calls them through a port.
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { StartOptions } from '../runtime/options.ts'

export interface ThreadOptions {
  readonly options: StartOptions
  /** The functions of `sasl`, such as `token`, by name. */
  readonly saslFunctions: readonly string[]
  readonly port: MessagePort
}

interface Request {
  readonly name: string
  readonly reply: MessagePort
}

type Reply = { readonly value: unknown } | { readonly error: unknown }

/** Runs in the main thread. The caller transfers `port` to the worker. */
export function packOptions(options: StartOptions): ThreadOptions {
  const entries = Object.entries(options.sasl ?? {})
  const functions = new Map(entries.filter(([, value]) => typeof value === 'function'))
  const sasl = Object.fromEntries(entries.filter(([name]) => !functions.has(name))) as StartOptions['sasl']
  const plain = options.sasl === undefined ? options : { ...options, sasl }
  for (const [name, value] of Object.entries(plain)) checkCloneable(name, value)
  const { port1, port2 } = new MessageChannel()
  port1.on('message', async ({ name, reply }: Request) => {
    try {
      reply.postMessage({ value: await functions.get(name).call(options.sasl) } satisfies Reply)
    } catch (error) {
      reply.postMessage({
        error: error instanceof Error ? new Error(error.message) : String(error),
      } satisfies Reply)
    }
  })
  port1.unref()
  return { options: plain, saslFunctions: [...functions.keys()], port: port2 }
}

/** Runs in the worker. */
export function unpackOptions({ options, saslFunctions, port }: ThreadOptions): StartOptions {
  if (options.sasl === undefined) return options
  const call = (name: string) =>
    new Promise((resolve, reject) => {
      const { port1, port2 } = new MessageChannel()
      port1.once('message', (reply: Reply) => {
        port1.close()
        if ('error' in reply) reject(reply.error)
        else resolve(reply.value)
      })
      port.postMessage({ name, reply: port2 } satisfies Request, [port2])
    })
  const functions = Object.fromEntries(saslFunctions.map(name => [name, () => call(name)]))
  return { ...options, sasl: { ...options.sasl, ...functions } }
}

function checkCloneable(name: string, value: unknown): void {
  try {
    structuredClone(value)
  } catch (cause) {
    throw new TypeError(
      `the option '${name}' contains a function or a native object, which cannot be passed to the threads of 'workers'; remove it, or run several processes instead`,
      { cause },
    )
  }
}
