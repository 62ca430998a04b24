import { randomBytes } from 'node:crypto'
import { mkdtempDisposable, open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/**
 * Measures the disk alone: each of `files` writers appends `sizeBytes` to a file of its own and syncs it, again
 * and again. Returns the writes per second of all writers.
 */
export async function syncedWritesPerSecond(
  files: number,
  sizeBytes: number,
  seconds: number,
): Promise<number> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'synced-writes-'))
  const bytes = randomBytes(sizeBytes)
  const startMs = performance.now()
  let writes = 0
  const append = async (_: unknown, index: number) => {
    await using file = await open(join(folder.path, String(index)), 'a')
    for (; performance.now() - startMs < 1_000 * seconds; writes++) {
      await file.write(bytes)
      await file.datasync()
    }
  }
  await Promise.all(Array.from({ length: files }, append))
  return writes / ((performance.now() - startMs) / 1_000)
}
