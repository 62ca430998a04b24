/** Number of logs that are opened, synced or closed concurrently. */
export const parallelLogs = 8

/** Runs the task for all items, several at a time. */
export async function eachInParallel<T>(
  items: Iterable<T>,
  task: (item: T) => Promise<void>,
  concurrency: number = parallelLogs,
): Promise<void> {
  const waiting = Iterator.from(items)
  const work = async () => {
    for (const item of waiting) await task(item)
  }
  await Promise.all(Array.from({ length: concurrency }, work))
}
