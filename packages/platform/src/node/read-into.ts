import type { Socket } from 'node:net'
import type { Receiver } from '../network.ts'

/**
 * The internal socket fields that Node's `onread` option sets. They are undocumented, but every version of
 * Node has them.
 */
const names = ['kBuffer', 'kBufferGen', 'kBufferCb'] as const

/**
 * Makes an existing socket read into the memory of `receiver`, as Node's `onread` option does. The option
 * itself cannot be used, because Node accepts it only when a socket is created, and never for server-side TLS
 * connections. Returns false if the socket lacks the internal fields.
 */
export function readInto(socket: Socket, receiver: Receiver): boolean {
  const symbols = Object.getOwnPropertySymbols(socket)
  const [memory, next, onRead] = names.map(name => symbols.find(({ description }) => description === name))
  if (memory === undefined || next === undefined || onRead === undefined) return false
  const { _handle: handle } = socket as unknown as { _handle: { useUserBuffer(memory: Buffer): void } | null }
  if (handle === null) return false
  const room = receiver.room()
  Object.assign(socket, {
    [memory]: room,
    [next]: () => receiver.room(),
    [onRead]: (byteCount: number) => receiver.received(byteCount),
  })
  handle.useUserBuffer(room)
  return true
}
