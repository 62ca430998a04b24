const key = 'flush.messages'

/**
 * The internal topics that store the outcomes of transactions and the consumer offsets that transactions
 * commit.
 */
const coordinatorTopics: readonly string[] = ['__transaction_state', '__consumer_offsets']

/** Whether these overrides make a topic's replicas fsync each record before they acknowledge it. */
export function isSynced(texts: ReadonlyMap<string, string>): boolean {
  return Number(texts.get(key)) === 1
}

/**
 * Tracks the topics that have `flush.messages=1`. While any such topic exists, `__transaction_state` and
 * `__consumer_offsets` are synced on every write too. Otherwise a power loss could keep a transaction's
 * records but lose its commit or its offsets. All writes to these two topics are synced, because their
 * followers cannot tell which topics a transaction has written to.
 */
export class SyncedTopics {
  readonly #names = new Set<string>()

  /**
   * Records a topic's configuration overrides. Returns the coordinator topics if their `flush.messages`
   * changes as a result.
   */
  update(topic: string, texts: ReadonlyMap<string, string>): readonly string[] {
    const wasEmpty = this.#names.size === 0
    if (isSynced(texts) && !coordinatorTopics.includes(topic)) this.#names.add(topic)
    else this.#names.delete(topic)
    return wasEmpty === (this.#names.size === 0) ? [] : coordinatorTopics
  }

  /**
   * Returns the effective overrides for a topic's logs, adding `flush.messages=1` to a coordinator topic if
   * needed. An explicit `flush.messages` on the topic takes precedence.
   */
  applyTo(topic: string, texts: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
    return this.#names.size > 0 && coordinatorTopics.includes(topic) ? new Map([[key, '1'], ...texts]) : texts
  }
}
