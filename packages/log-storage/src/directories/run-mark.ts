/**
 * Tells a startup after a crash how the last run has written its logs.
 *
 * Each run adds a line for a pseudo-topic to two checkpoint files, with 1 as its offset as long as every log
 * syncs before it acknowledges. A file of its own would outlast a run of Apache's broker or of Vivarium 0.6,
 * which neither sync by default nor replay the journal. The line does not: those brokers treat it as a deleted
 * log, and drop it when they rewrite the recovery points or the high watermarks, as they do when they start.
 *
 * A second line in the recovery points says that the segments may depend on a journal. It is written after the journal's
 * files, and removed before them, so a journal that it records can only be missing if somebody else has removed it.
 */
import { join } from 'node:path'
import type { Disk, Log } from '@vivarium/platform'
import { readCheckpoint, writeCheckpoint } from '../checkpoint-file.ts'

const markTopic = '#synced'
const journalTopic = '#journal'

export const journalLine = [journalTopic, 0, 1]

export const recoveryPointsFile = 'recovery-point-offset-checkpoint'
export const highWatermarksFile = 'replication-offset-checkpoint'

/** With 'unknown', a checkpoint file is missing or damaged. With 'foreign', it has no mark. */
export type LastRun = 'synced' | 'unsynced' | 'unknown' | 'foreign'

export function markLine({ isSynced }: { isSynced: boolean }): (string | number)[] {
  return [markTopic, 0, isSynced ? 1 : 0]
}

/** Reads the mark of the log directory at `path`. */
export async function readLastRun(world: { disk: Disk; log: Log }, path: string): Promise<LastRun> {
  const marks = []
  for (const name of [recoveryPointsFile, highWatermarksFile]) {
    const lines = await readCheckpoint(world, join(path, name), 3, () => true)
    const line = lines?.find(([topic]) => topic === markTopic)
    if (lines !== null && line === undefined) return 'foreign'
    marks.push(line?.[2])
  }
  if (marks.includes(undefined)) return 'unknown'
  return marks.every(mark => mark === '1') ? 'synced' : 'unsynced'
}

/** Returns null if no journal is recorded, and otherwise a function that durably removes the record. */
export async function findJournalRecord(
  world: { disk: Disk; log: Log },
  path: string,
): Promise<(() => Promise<void>) | null> {
  const file = join(path, recoveryPointsFile)
  const lines = (await readCheckpoint(world, file, 3, () => true)) ?? []
  const others = lines.filter(([topic]) => topic !== journalTopic)
  return others.length === lines.length ? null : () => writeCheckpoint(world.disk, file, others)
}
