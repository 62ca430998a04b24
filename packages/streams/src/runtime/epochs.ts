// Without transactions, brokers still accept writes from a zombie instance that has lost its task, and these
// writes may arrive after the new owner's writes. So each owner of a task tags its changelog records with an
// epoch, and readers skip a record if they have already seen a higher epoch.
//
// An owner commits its epoch with the task's offsets before using the epoch. The coordinator rejects commits
// from former members, so no previous owner can write with a higher epoch than the current owner.
import type { Header } from '@vivarium/kafka-client'
import { readNotes } from './time/notes.ts'

/**
 * The name of the note (an entry in the offset metadata) in which a task commits its epoch. It cannot collide
 * with the notes of processing steps, whose names contain a space.
 */
export const epochNote = 'epoch'

/** Whether a task with state has committed this offset under the guarantee at-least-once. */
export function hasEpoch({ metadata }: { metadata?: string | undefined }): boolean {
  return readNotes(metadata).get(epochNote) !== undefined
}

/** The header name is short, because every changelog record carries it. */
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
