import { describeConfigs } from '../admin/configs.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { DeadLetters } from '../consumer/processing/dead-letters.ts'
import type { HeldJob } from './job.ts'

const defaultLimit = 5

/** Writes jobs that no attempt can finish to a topic, before the broker learns that they are done. */
export class DeadLetterQueue {
  readonly #cluster: Cluster
  readonly #letters: DeadLetters
  /** The broker gives up a job after this many attempts. */
  readonly #maxAttempts: number

  private constructor(cluster: Cluster, letters: DeadLetters, maxAttempts: number) {
    this.#cluster = cluster
    this.#letters = letters
    this.#maxAttempts = maxAttempts
  }

  static async open(cluster: Cluster, groupId: string, topic: string): Promise<DeadLetterQueue> {
    const letters = new DeadLetters(cluster, topic, groupId, null)
    await letters.start()
    return new DeadLetterQueue(cluster, letters, await maxAttempts(cluster, groupId))
  }

  /** TimeSlicer the rejection of a job into a dead letter. */
  watch(job: HeldJob): void {
    job.bury = async reason => {
      const error = reason instanceof Error ? reason : new Error(`${reason ?? 'rejected by the program'}`)
      try {
        await this.#letters.add(job, error, job.deliveries)
        return true
      } catch (problem) {
        logOf(this.#cluster).warn(problem as Error)
        return false
      }
    }
  }

  isLastAttempt({ deliveries }: HeldJob): boolean {
    return deliveries >= this.#maxAttempts
  }

  close(): Promise<void> {
    return this.#letters.close()
  }
}

/** Reads how often the brokers give out a job. Since Kafka 4.3, groups can have a limit of their own. */
async function maxAttempts(cluster: Cluster, groupId: string): Promise<number> {
  const key = 'share.delivery.count.limit'
  const [own] = await describeConfigs(cluster, { type: 'group', name: groupId }, [key])
  const [id] = cluster.brokers.keys()
  const [limit] = own
    ? [own]
    : await describeConfigs(cluster, { type: 'broker', name: `${id}` }, [`group.${key}`])
  return Number(limit?.value ?? defaultLimit)
}
