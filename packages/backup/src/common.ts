import { type Cluster, ServerError, type TopicPartition } from '@vivarium/kafka-client'
import { errorCode, type Infer } from '@vivarium/kafka-protocol'
import { restoreOffsets } from '@vivarium/kafka-protocol/internal'
import { ZooKeeperError, errorCode as znodeCode } from '@vivarium/zookeeper-client'
import { BackupError } from './backup-error.ts'

export interface Reporter {
  /** Tells the user about something that is skipped, changed or retried. */
  warn(message: string): void
  /** Starts a phase, and returns the function that counts its bytes. */
  progress(verb: string, totalBytes: number): (bytes: number) => void
}

/** Runs a task for each item, a few at a time. After a failure, it starts no more, and waits for the running ones. */
export async function inParallel<T>(
  items: Iterable<T>,
  task: (item: T, worker: number) => Promise<unknown>,
  concurrency = 4,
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

export function checked<T extends { errorCode: number; errorMessage?: string | null }>(
  answer: T,
  what: string,
): T {
  if (answer.errorCode !== errorCode.NONE) throw new ServerError(answer.errorCode, what, answer.errorMessage)
  return answer
}

/** Asks the leader of a partition, and after a retriable error the current one. */
export function atLeader<T>(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  ask: (leader: number) => Promise<T>,
): Promise<T> {
  let attempts = 0
  return cluster.retry(async () => {
    if (attempts++ > 0 && (await cluster.topics([topic])).length === 0)
      throw new DeletedTopicError(`Topic ${topic} has been deleted`)
    const leader = cluster.leaderOf(topic, partition)
    if (leader === null) throw new ServerError(errorCode.LEADER_NOT_AVAILABLE, `${topic}-${partition}`)
    return ask(leader)
  })
}

export class DeletedTopicError extends BackupError {}

/** Returns the ids of the live brokers. Rejects if one of them lacks a request. */
export function brokersWith(cluster: Cluster, { key }: { key: number }, purpose: string): Promise<number[]> {
  return cluster.retry(async () => {
    await cluster.refresh([])
    const ids = [...cluster.brokers.keys()]
    for (const id of ids)
      if (!(await cluster.connection(id)).versions.has(key))
        throw new BackupError(
          `Broker ${id} cannot ${purpose}. Fix: run this release of Vivarium on all brokers`,
        )
    return ids
  })
}

export function ifMissing(error: unknown): null {
  if (error instanceof ZooKeeperError && error.code === znodeCode.NONODE) return null
  throw error
}

/** Whether a znode is `root`, or below it. */
export function isWithin(path: string, root: string): boolean {
  return root === '/' || path === root || path.startsWith(`${root}/`)
}

/** A coordinator writes the offsets of a request as one batch, and each may have 4 KB of metadata. */
const offsetsPerRequest = 200

export async function commitRestored(
  cluster: Cluster,
  all: Infer<typeof restoreOffsets.request>,
): Promise<void> {
  for (let at = 0; at < all.offsets.length; at += offsetsPerRequest) {
    const request = { ...all, offsets: all.offsets.slice(at, at + offsetsPerRequest) }
    await cluster.retry(async () => {
      const answer = await cluster.coordinator(
        'group',
        all.groupId,
        restoreOffsets,
        request,
        one => one.errorCode,
      )
      checked(answer, `Restoring the offsets of group ${all.groupId}`)
    })
  }
}
