import type { Socket } from 'node:net'
import type { Receiver } from '../network.ts'

/**
 * Fields of a socket that its option `onread` sets. Every version of Node has them, but they are
 * undocumented.
 */
const names = ['kBuffer', 'kBufferGen', 'kBufferCb'] as const

/**
 * Makes a socket read into the memory of `receiver`, as the option `onread` does. Node takes that option only
 * when it makes a socket, and never for a server's connections with TLS. Returns false if the socket lacks
 * the fields.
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
