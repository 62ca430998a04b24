/**
 * Bounds the memory of the input that an instance holds, however many partitions it has.
 *
 * Fetching is faster than processing, so on a backlog every queue would fill up, and would decompress its first batch.
 * Both therefore have a budget for the whole instance. Beyond it, the tasks take turns: those with records finish
 * them, and then others get theirs.
 *
 * Invariant: the budgets never withhold the input that another task's records wait for. So a task with records may
 * always read its other partitions, and the records of a task that cannot go on by itself count against no budget.
 */
import type { Cluster } from '@vivarium/kafka-client'
import type { PartitionReader } from '@vivarium/kafka-client/internal'
import type { PartitionQueue } from './partition-queue.ts'

const maxFetchedBytes = 16 * 1024 * 1024
const maxDecompressedBytes = 16 * 1024 * 1024
/** Beyond the budget, tasks without records still fetch until this many tasks have enough work. */
const minSuppliedTasks = 8
const supplyBytes = 1024 * 1024

interface Task {
  readonly queues: readonly PartitionQueue[]
}

type HasLeader = (queue: PartitionQueue) => boolean

/** Applies the budgets to the running tasks of an instance. Returns whether any task has got records. */
export function shareInputMemory(
  running: ReadonlyMap<string, Task>,
  reader: PartitionReader,
  cluster: Cluster,
): boolean {
  const tasks = [...running.values()]
  const hasLeader: HasLeader = ({ topic, partition }) => cluster.leaderOf(topic, partition) !== null
  const hasOpened = openQueues(tasks, hasLeader)
  const paused = queuesToPause(tasks, hasLeader)
  for (const { queues } of tasks)
    for (const queue of queues) reader.pause(queue, paused.has(queue) || queue.isFull)
  return hasOpened
}

/**
 * Lets tasks begin with their fetched records, as far as the budget for decompressed batches allows. Returns whether
 * any task has got records.
 */
export function openQueues(tasks: readonly Task[], hasLeader: HasLeader): boolean {
  const waiting = tasks.filter(({ queues }) => queues.some(({ isUnopened }) => isUnopened))
  if (waiting.length === 0) return false
  const bytesOf = (task: Task) =>
    isStuck(task, hasLeader) ? 0 : sum(task.queues, queue => queue.decompressedBytes)
  let bytes = sum(tasks, bytesOf)
  let hasOpened = false
  for (const task of waiting) {
    if (bytes >= maxDecompressedBytes && task.queues.every(({ head }) => head === null)) continue
    bytes -= bytesOf(task)
    for (const queue of task.queues) queue.open()
    bytes += bytesOf(task)
    hasOpened = true
  }
  return hasOpened
}

/** Returns the queues whose partitions must not be fetched now. */
export function queuesToPause(tasks: readonly Task[], hasLeader: HasLeader): Set<PartitionQueue> {
  const all = tasks.flatMap(({ queues }) => queues)
  const bytesOf = (queues: readonly PartitionQueue[]) => sum(queues, queue => queue.fetchedBytes)
  if (bytesOf(all) < maxFetchedBytes && !all.some(({ isUnopened }) => isUnopened))
    return new Set(all.filter(({ isFull }) => isFull))
  const supplied = sum(tasks, task =>
    isStuck(task, hasLeader) ? 0 : Math.min(1, bytesOf(task.queues) / supplyBytes),
  )
  return new Set(
    tasks.flatMap(({ queues }) => {
      const filled = queues.filter(({ isEmpty }) => !isEmpty)
      return filled.length === 0 && supplied >= minSuppliedTasks ? queues : filled
    }),
  )
}

/** Whether a task waits for the event time of other tasks, or for a partition that cannot be fetched. */
function isStuck({ queues }: Task, hasLeader: HasLeader): boolean {
  return queues.some(queue => queue.isHeldBack || (queue.isEmpty && queue.isBehind && !hasLeader(queue)))
}

function sum<T>(items: readonly T[], amountOf: (item: T) => number): number {
  return items.reduce((total, item) => total + amountOf(item), 0)
}
