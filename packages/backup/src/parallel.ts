/**
 * The number of concurrent transfers of up to one megabyte. It is high because small transfers are limited by
 * latency rather than bandwidth.
 */
export const smallTransfers = 32
/** Concurrency of transfers that hold whole segments in memory. */
export const largeTransfers = 4

/**
 * Runs a task for each item, a few at a time. After a failure, it starts no more tasks, and waits for the
 * running tasks.
 */
export async function inParallel<T>(
  items: Iterable<T>,
  task: (item: T, worker: number) => Promise<unknown>,
  concurrency = largeTransfers,
): Promise<void> {
  const waiting = Iterator.from(items)
  const errors: unknown[] = []
  const work = async (_: unknown, worker: number) => {
    for (const item of waiting)
      if (errors.length === 0) await task(item, worker).catch(error => errors.push(error))
  }
  await Promise.all(Array.from({ length: concurrency }, work))
  if (errors.length > 0) throw errors[0]
}

/** Splits a list into consecutive parts of at most `size` items. */
export function chunksOf<T>(items: readonly T[], size: number): T[][] {
  const chunks: T[][] = []
  for (let at = 0; at < items.length; at += size) chunks.push(items.slice(at, at + size))
  return chunks
}
