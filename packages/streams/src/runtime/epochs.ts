// Without transactions, brokers still accept writes from a zombie instance that has lost its task, and those
// may arrive after its successor's. So each owner of a task tags its changelog records with an epoch, and
// readers skip records that follow a higher one.
//
// An owner commits its epoch with the task's offsets before it uses it. The coordinator rejects commits from
// former members, so no previous owner can write with a higher epoch than the current one.
import type { Header } from '@vivarium/kafka-client'

/**
 * The note (offset metadata) in which a task commits its epoch. The notes of steps have a space in their
 * names.
 */
export const epochNote = 'epoch'

/** Short, because each record has it. */
const headerName = 'e'
const epochBytes = 5

/**
 * Returns an epoch above all known epochs. The result is at least the current Unix time in seconds, so epochs
 * still grow after the offsets and records that carried the earlier epochs have expired.
 */
export function nextEpoch(known: readonly number[], wallClockMs: number): number {
  return Math.max(Math.floor(wallClockMs / 1000), ...known.map(epoch => epoch + 1))
}

export function epochHeaders(epoch: number): Header[] {
  const value = Buffer.alloc(epochBytes)
  value.writeUIntBE(epoch, 0, epochBytes)
  return [[headerName, value]]
}

/** Returns null for records of transactions and of earlier releases. */
export function epochIn(headers: readonly Header[]): number | null {
  for (const [name, value] of headers)
    if (name === headerName && value?.length === epochBytes) return value.readUIntBE(0, epochBytes)
  return null
}
