import { Semaphore } from '../semaphore.ts'
import { isQuickRead, noteRead } from './disk-speed.ts'
import { systemCalls } from './system-calls.ts'

const { closeSync } = process.getBuiltinModule('node:fs')

interface Part {
  descriptor: number
  position: number
  length: number
}

/** Flags of send(2): do not wait, raise no signal; and more bytes follow, so that they leave in one packet. */
const MSG_DONTWAIT = 0x40
const MSG_NOSIGNAL = 0x4000
const MSG_MORE = 0x8000

/** Each chunk of this size is sent only if it is in the page cache. */
const pieceBytes = 1024 * 1024

/** Where the next `sendfile` begins. */
const offset = new BigInt64Array(1)

/**
 * Sends `head` and then a part of a file, as much as the socket accepts without blocking. The file's bytes never enter this process.
 * Returns the number of bytes sent, which is 0 where the system lacks the call. Stops before bytes that must be read from a disk.
 */
export function sendFile(socket: number, head: Uint8Array, file: Part): number {
  const calls = systemCalls()
  const isQuick = (sent: number) =>
    isQuickRead(file.descriptor, file.position + sent, Math.min(pieceBytes, file.length - sent))
  if (calls === null || !isQuick(0)) return 0
  const sentOfHead = sendHead(socket, head)
  if (sentOfHead < head.length) return sentOfHead
  offset[0] = BigInt(file.position)
  let sent = 0
  do {
    const beganMs = performance.now()
    const wanted = Math.min(pieceBytes, file.length - sent)
    const count = calls.sendfile(socket, file.descriptor, offset, wanted)
    noteRead(beganMs)
    sent += Math.max(0, count)
    // The socket is full.
    if (count < wanted) break
  } while (sent < file.length && isQuick(sent))
  return head.length + sent
}

function sendHead(socket: number, head: Uint8Array): number {
  if (head.length === 0) return 0
  return Math.max(0, systemCalls()!.send(socket, head, head.length, MSG_DONTWAIT | MSG_NOSIGNAL | MSG_MORE))
}

/** A smaller part is sent sooner than another thread could start. */
const minBackgroundBytes = 256 * 1024
/** Half of Node's thread pool, so that readers of old records leave threads for writes. */
const threads = new Semaphore(2)

/**
 * Like `sendFile`, but in the thread pool if the part must be read from a disk, or if it is large and a thread is free. The file must
 * stay open until it resolves.
 */
export async function sendFileInBackground(socket: number, head: Uint8Array, file: Part): Promise<number> {
  const calls = systemCalls()
  if (calls === null) return 0
  if (file.length < minBackgroundBytes || threads.isFull) {
    const sentBytes = sendFile(socket, head, file)
    if (sentBytes > 0) return sentBytes
  }
  // The socket may be closed in the meantime, and its number given to another client's connection.
  const duplicate = calls.duplicate(socket)
  if (duplicate < 0) return 0
  try {
    return await threads.run(async () => {
      const sentOfHead = sendHead(duplicate, head)
      if (sentOfHead < head.length) return sentOfHead
      const count = await calls.sendfileInBackground(duplicate, file.descriptor, file.position, file.length)
      return head.length + Math.max(0, count)
    })
  } finally {
    closeSync(duplicate)
  }
}
