import { join } from 'node:path'
import type { Disk } from '@vivarium/platform'
import { scanBatches } from '../segments/batch-scan.ts'
import { offsetName, segmentEndings } from '../segments/segment-files.ts'

/**
 * Cleans up the files that an interrupted segment removal or compaction has left in a log's directory.
 * Compaction writes `.cleaned` files, syncs them, renames them to `.swap`, removes the segments that they
 * replace, and finally gives the new files their normal names.
 *
 * | found                     | the crash came                          | done                                              |
 * |---------------------------|-----------------------------------------|---------------------------------------------------|
 * | `.deleted`                | before the delayed removal              | removed                                           |
 * | `.cleaned`                | while compaction wrote                  | removed; the segments it read are all there       |
 * | `.swap` beside `.cleaned` | while several results were being renamed| those from the first `.cleaned` on are removed    |
 * | `.swap` alone             | while results were being swapped in     | what they replace is removed, and they are renamed|
 * | an index without its log  | in the middle of a removal              | removed                                           |
 *
 * `names` lists the files in the directory. Returns the names left afterwards, and the base offsets of
 * segments that compaction may have replaced shortly before the crash. `wasInterrupted` is false if only
 * index files were removed. Such files are normal in a log without records, and if a power loss restores
 * them, the next startup removes them again.
 */
export async function finishInterruptedWork(
  disk: Disk,
  folder: string,
  names: readonly string[],
): Promise<{ names: readonly string[]; replaced: ReadonlySet<number>; wasInterrupted: boolean }> {
  const left = names.filter(name => /\.(deleted|cleaned|swap|tmp)$/.test(name))
  const firstCleaned = Math.min(...left.filter(name => name.endsWith('.cleaned')).map(offsetOf))
  const isResult = (name: string) => name.endsWith('.swap') && offsetOf(name) < firstCleaned
  for (const name of left) if (!isResult(name)) await disk.remove(join(folder, name))
  const results = left.filter(isResult)
  if (results.length > 0) await swapIn(disk, folder, names, results)
  const present = left.length === 0 ? names : ((await disk.list(folder)) ?? [])
  const orphans = present.filter(
    name =>
      /^\d{20}\.(index|timeindex|txnindex)$/.test(name) && !present.includes(`${name.slice(0, 20)}.log`),
  )
  for (const name of orphans) await disk.remove(join(folder, name))
  const replaced = left.filter(name => /\.log\.(deleted|swap)$/.test(name)).map(offsetOf)
  return {
    names: present.filter(name => !orphans.includes(name)),
    replaced: new Set(replaced),
    wasInterrupted: left.length > 0,
  }
}

async function swapIn(
  disk: Disk,
  folder: string,
  names: readonly string[],
  results: readonly string[],
): Promise<void> {
  const logs = results.filter(name => name.endsWith('.log.swap'))
  let end = -1
  for (const name of logs) end = Math.max(end, await endOf(disk, join(folder, name)))
  const start = Math.min(...logs.map(offsetOf))
  for (const name of names) {
    const isReplaced = /^\d{20}\.log$/.test(name) && offsetOf(name) >= start && offsetOf(name) < end
    if (!isReplaced) continue
    for (const ending of segmentEndings)
      await disk.remove(join(folder, `${offsetName(offsetOf(name))}.${ending}`))
  }
  await disk.syncDirectory(folder)
  for (const name of results) await disk.rename(join(folder, name), join(folder, name.slice(0, -5)))
  await disk.syncDirectory(folder)
}

/** Returns the offset after the last batch of a file. */
async function endOf(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path, 'read')
  try {
    let end = -1
    await scanBatches(file, 0, await file.size(), batch => {
      end = batch.lastOffset + 1
      return true
    })
    return end
  } finally {
    await file.close()
  }
}

function offsetOf(name: string): number {
  return Number(name.slice(0, 20))
}
