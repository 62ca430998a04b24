/**
 * Writes the journal's copies into their segments again, before the logs are recovered.
 *
 * | found                                             | left by                                | done                          |
 * |---------------------------------------------------|----------------------------------------|-------------------------------|
 * | the segment has the copy, or lacks parts of it    | crash or power loss                    | written again, and synced     |
 * | the segment is gone                               | retention, or the deletion of the log  | skipped                       |
 * | the segment ends before the copy begins           | an earlier write that was never synced | skipped: nobody was told of it |
 * | the last frame is torn                            | power loss during its write            | skipped: nobody was told of it |
 * | another frame is missing                          | a disk that lost synced data           | reported as a loss of records |
 * | a file of a recorded journal is missing           | somebody who has removed it            | reported as a loss of records |
 * | the checkpoints lack this version's mark, or the  | a broker without a journal has used    | skipped                       |
 * | segment has other batches                         | the directory since                    |                               |
 *
 * The journal is removed only after all segments are synced, so a replay that is interrupted starts again.
 */
import { join } from 'node:path'
import type { Disk, DiskFile, Log } from '@vivarium/platform'
import { nullIfMissing } from '@vivarium/platform/internal/base'
import { readIfPresent } from '../checkpoint-file.ts'
import { eachInParallel } from '../each-in-parallel.ts'
import { isDeviceError } from '../log-error.ts'
import { scanBatches } from '../segments/batch-scan.ts'
import { offsetName } from '../segments/segment-files.ts'
import { type Copy, decodeFrames, type Frame, journalNames } from './journal-format.ts'
import { planReplay } from './replay-plan.ts'

/** The position of a batch's CRC. */
const checksumPosition = 17
/** Syncs that overlap share a commit of the file system. At startup, no client's write waits behind them. */
const parallelReplays = 64

interface ReplayOptions {
  /** Durably removes the record that a journal exists; null if there is no such record. */
  removeRecord: (() => Promise<void>) | null
  /** Whether a broker that knows no journal has used the directory since the journal was written. */
  isStale(): Promise<boolean>
  /** Durably records that the directory may lack acknowledged records. */
  onLostRecords(): Promise<void>
}

/** Replays and removes the journal of the log directory at `path`, if there is one. */
export async function replayJournal(
  world: { disk: Disk; log: Log },
  path: string,
  options: ReplayOptions,
): Promise<void> {
  const { disk, log } = world
  const files = await readFiles(disk, path)
  if (files.length === 0 && options.removeRecord === null) return
  const isStale = await options.isStale()
  if (isStale) log.warn(`The journal of ${path} is discarded, because another broker has used the directory`)
  const { copies, isDamaged } = planReplay(isStale ? [] : files.map(({ frames }) => frames))
  const isMissing = !isStale && options.removeRecord !== null && files.length < journalNames.length
  let isComplete = !isDamaged && !isMissing
  if (!isComplete)
    log.error(
      `The journal of ${path} is ${isMissing ? 'missing' : 'damaged'}, so its logs may lack acknowledged records`,
    )
  const replay = async ([name, ofLog]: [string, Copy[]]) => {
    try {
      await replayLog(world, join(path, name), ofLog)
    } catch (error) {
      if (isDeviceError(error)) throw error
      isComplete = false
      log.error(`${name} may lack acknowledged records, because the journal cannot be replayed`, error)
    }
  }
  await eachInParallel(copies, replay, parallelReplays)
  if (!isComplete) await options.onLostRecords()
  await options.removeRecord?.()
  // The newer file may void copies in the older one, so it must not go first.
  for (const file of files) {
    await disk.remove(file.path)
    await disk.syncDirectory(path)
  }
}

/** Returns the journal's files, the older one first. */
async function readFiles(disk: Disk, folder: string): Promise<{ path: string; frames: Frame[] | null }[]> {
  const files = []
  for (const name of journalNames) {
    const path = join(folder, name)
    const bytes = await readIfPresent(disk, path)
    if (bytes !== null) files.push({ path, frames: decodeFrames(bytes) })
  }
  const age = (frames: Frame[] | null) => frames?.[0]?.sequence ?? Number.MAX_SAFE_INTEGER
  return files.sort((a, b) => age(a.frames) - age(b.frames))
}

async function replayLog(
  { disk, log }: { disk: Disk; log: Log },
  folder: string,
  copies: readonly Copy[],
): Promise<void> {
  for (const [baseOffset, ofSegment] of Map.groupBy(copies, copy => copy.baseOffset)) {
    const path = join(folder, `${offsetName(baseOffset)}.log`)
    const file = await disk.open(path, 'read-write').catch(nullIfMissing)
    if (file === null) continue
    const before = (await disk.stat(path))!
    try {
      for (const { position, batches } of joinAdjacent(ofSegment)) {
        const fileBytes = await file.size()
        if (position > fileBytes) return await file.sync()
        if (await hasOtherBatches(file, fileBytes, position, batches)) {
          log.warn(`${path} has newer records than the journal, whose copies for it are discarded`)
          return await file.sync()
        }
        // Write even what the file seems to have. After a failed sync, only the page cache may have it.
        await file.write([batches], position)
      }
      // Retention counts from the file's time. If the file has grown, the time of its last append was lost too.
      if ((await file.size()) === before.sizeBytes) await disk.setModified?.(path, before.modifiedMs)
      await file.sync()
    } finally {
      await file.close()
    }
  }
}

function joinAdjacent(copies: readonly Copy[]): { position: number; batches: Buffer }[] {
  const runs: { position: number; end: number; buffers: Buffer[] }[] = []
  for (const { position, batches } of copies) {
    if (runs.at(-1)?.end !== position) runs.push({ position, end: position, buffers: [] })
    const run = runs.at(-1)!
    run.buffers.push(batches)
    run.end += batches.length
  }
  return runs.map(({ position, buffers }) => ({ position, batches: Buffer.concat(buffers) }))
}

/** Whether the file has valid batches from `position` on that differ from `batches`. */
async function hasOtherBatches(
  file: DiskFile,
  fileBytes: number,
  position: number,
  batches: Buffer,
): Promise<boolean> {
  let differs = false
  await scanBatches(file, position, fileBytes, (batch, filePosition) => {
    const at = filePosition - position
    if (at >= batches.length) return false
    batch.validate()
    const checksum = batch.buffer.readUInt32BE(batch.start + checksumPosition)
    differs = checksum !== batches.readUInt32BE(at + checksumPosition)
    return !differs
  })
  return differs
}
