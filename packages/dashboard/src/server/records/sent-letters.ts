import type { Cluster } from '@vivarium/kafka-client'
import { replayGroupPrefix } from '@vivarium/monitor/internal'
import { originHeader } from '../../api/dead-letters.ts'
import type { ReplayRequest } from '../../api/records.ts'
import { RequestError } from '../http.ts'
import type { ScannedRecord } from './record.ts'
import { ReplayProgress } from './replay-progress.ts'
import type { Transfer } from './transfer.ts'

/** Keeps one replay from sending the dead letters that earlier ones have sent. It ignores all other records. */
export class SentLetters {
  readonly #cluster: Cluster
  readonly #topic: string
  readonly #request: ReplayRequest
  readonly #transfer: Transfer
  /** By target topic; null stands for the topic in which a letter failed. */
  readonly #progress = new Map<string | null, ReplayProgress>()

  constructor(cluster: Cluster, topic: string, request: ReplayRequest, transfer: Transfer) {
    this.#cluster = cluster
    this.#topic = topic
    this.#request = request
    this.#transfer = transfer
  }

  /** Returns the records to send, and counts the others. Rejects if the replay could not note its progress. */
  async unsent(records: readonly ScannedRecord[]): Promise<ScannedRecord[]> {
    const unsent: ScannedRecord[] = []
    for (const record of records) {
      const target = this.#targetOf(record)
      const progress = target === undefined ? null : (this.#progress.get(target) ?? (await this.load(target)))
      if (!this.#request.withReplayed && progress?.has(record.metadata)) this.#transfer.skip('replayed')
      else unsent.push(record)
    }
    return unsent
  }

  /** Call it once the brokers have acknowledged the copies of these records. */
  async note(records: readonly ScannedRecord[]): Promise<void> {
    for (const [target, letters] of Map.groupBy(records, record => this.#targetOf(record))) {
      const progress = target === undefined ? undefined : this.#progress.get(target)
      if (progress?.mayNote) await progress.note(letters.map(({ metadata }) => metadata))
    }
  }

  async load(target: string | null): Promise<ReplayProgress> {
    const progress = await ReplayProgress.load(this.#cluster, this.#topic, target)
    if (!progress.mayNote) {
      const problem = `This replay cannot note which dead letters it sends, so a later one would send them again. That needs the ACL Read on the groups with the prefix ${replayGroupPrefix}${this.#topic}`
      const { withReplayed, resumeAt } = this.#request
      if (!withReplayed && resumeAt.length === 0)
        throw new RequestError(
          403,
          `${problem}. Grant it, or include the letters that were replayed before (--all on the command line)`,
        )
      this.#transfer.warn(`${problem}.`)
    }
    this.#progress.set(target, progress)
    return progress
  }

  /** Returns undefined for a record that is not a dead letter. */
  #targetOf({ visible }: ScannedRecord): string | null | undefined {
    const origin = originHeader(visible.stored?.headers ?? [], 'topic')?.toString()
    if (origin === undefined) return undefined
    const { to = origin } = this.#request
    return to === origin ? null : to
  }
}
