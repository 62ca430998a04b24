import type { PlantedBug } from '@vivarium/simulator'

const client = 'kafka-client/src'

/**
 * Bugs to test the simulation itself: `npm run sim -- clients --planted` inserts each into the real client,
 * which once had most of them. If the simulation misses one, it would also miss a real bug of that kind.
 */
export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  'leaves half of an invalid record in a batch': {
    file: `${client}/producer/batch-writer.ts`,
    right: 'checkRecord(key, value, timestampMs, headers)\n    const timeMs',
    wrong: `try {
      checkRecord(key, value, timestampMs, headers)
    } catch (error) {
      this.#count++
      throw error
    }
    const timeMs`,
    also: [
      {
        file: `${client}/producer/outgoing.ts`,
        right: '    checkRecord(key, value, timestampMs, headers)\n',
        wrong: '',
      },
    ],
  },
  'stops when its transactional id has expired in a quiet week': {
    file: `${client}/consumer/processing/exactly-once.ts`,
    right: '!(await this.#state.hasExpired())',
    wrong: 'true',
  },
  'with concurrency by key, commits the offset of a later record': {
    file: `${client}/consumer/processing/key-window.ts`,
    right: 'return this.#first?.record.offset ?? this.position.next',
    wrong: 'return this.position.next',
  },
  'with concurrency by key, skips the gaps of the last owner': {
    file: `${client}/consumer/progress/gaps.ts`,
    right: 'return this.#offsets.has(offset)',
    wrong: 'return false',
  },
  'with concurrency by key, lets a record overtake a long queue of its key': {
    file: `${client}/consumer/processing/key-window.ts`,
    right: 'if (this.#keys.add(entry.keyId, entry)) runnable.push(entry)',
    wrong:
      'if (this.#keys.add(this.#keys.lengthOf(entry.keyId) > 2 ? null : entry.keyId, entry)) runnable.push(entry)',
  },
  'never commits offsets at intervals': {
    file: `${client}/consumer/progress/offset-commits.ts`,
    right: 'this.#schedule = commits',
    wrong: 'this.#schedule = false',
  },
  'does not commit where it starts': {
    file: `${client}/consumer/membership/rebalancer.ts`,
    right: 'if (open.length > 0 && options.commits !== false) this.#commits.inBackground()',
    wrong: '',
  },
  'repeats the work in hand after a rebalance': {
    file: `${client}/consumer/membership/rebalancer.ts`,
    right: 'isClosing || this.#isTransactionStuck',
    wrong: 'true || this.#isTransactionStuck',
  },
  'never notices added partitions': {
    file: `${client}/cluster/topic-watch.ts`,
    right: 'if (before === null) return counts',
    wrong: 'if (before !== counts) return counts',
  },
  'never notices that a topic to write to has more partitions': {
    file: `${client}/cluster/known-topics.ts`,
    right: 'nowMs - known.learnedMs <= this.#maxAgeMs',
    wrong: 'nowMs >= known.learnedMs',
    also: [
      {
        file: `${client}/cluster/known-topics.ts`,
        right: 'nowMs - known.learnedMs > this.#maxAgeMs * renewalShare',
        wrong: 'nowMs < known.learnedMs',
      },
    ],
  },
  'changes the producer id of all partitions when it gives up a batch': {
    file: `${client}/producer/sender.ts`,
    right: 'for (const batch of outbox.giveUp(hasExpired)) this.#settle(outbox, batch, error)',
    wrong: `for (const batch of outbox.giveUp(hasExpired)) this.#settle(outbox, batch, error)
    if (this.#terms.transactionalId === null) {
      this.#identity = null
      this.#outboxes.startOver()
    }`,
  },
  'has more batches in flight than brokers remember': {
    file: `${client}/producer/outbox.ts`,
    right: 'export const maxInFlight = 5',
    wrong: 'export const maxInFlight = 8',
  },
  'lets a fenced producer take its transactional id back': {
    file: `${client}/producer/transactional-producer.ts`,
    right: 'isCommitted = !(await this.#abort())',
    wrong: 'this.sender.identity = await this.#transaction.identify()',
  },
  'adds records to a later transaction if nobody awaits them': {
    file: `${client}/producer/producer.ts`,
    right: 'if (isKnown) this.#place(records, delivery)',
    wrong: 'if (isKnown) await this.cluster.pause(0).then(() => this.#place(records, delivery))',
  },
  'does not wait in flush and close for records without a partition': {
    file: `${client}/producer/producer.ts`,
    right: 'const problem = await this.placed()',
    wrong: 'const problem = null',
  },
  'commits records that nobody has handled when a block ends with an error': {
    file: `${client}/consumer/group-consumer.ts`,
    right: '[Symbol.asyncDispose](): Promise<void> {',
    wrong: '[Symbol.asyncDispose](): Promise<void> {\n    this.#fetcher.finishAll()',
  },
  'skips the records of a fetch that is damaged': {
    file: `${client}/consumer/inbox.ts`,
    right: 'this.#fetchAgain(position)',
    wrong: 'position.next = part.records.nextOffset\n        this.#fetchAgain(position)',
  },
  'reads a new topic from the offset of its namesake': {
    file: `${client}/consumer/partition-reader.ts`,
    right: 'this.#skipTo(reading, 0, true)',
    wrong: '',
  },
  'skips the first records of a partition that was added before it joined': {
    file: `${client}/consumer/progress/starts.ts`,
    right: 'Math.min(found.get(topic)!, topics.firstCount(topic))',
    wrong: 'topics.firstCount(topic)',
  },
  'goes on behind the records of an aborted transaction': {
    file: `${client}/consumer/processing/exactly-once.ts`,
    right: 'await this.#retry(() => this.#fetcher.rewindToCommitted())',
    wrong: '',
  },
  'commits offsets outside of its transactions, too': {
    file: `${client}/consumer/progress/offset-commits.ts`,
    right: 'if (this.#transact !== null) return this.#transact()',
    wrong: '',
  },
  'skips records after the log was truncated': {
    file: `${client}/consumer/partition-reader.ts`,
    right: 'if (commonEnd < reading.position) this.#rewind(reading, commonEnd)',
    wrong: '',
  },
  'commits offsets without their leader epoch': {
    file: `${client}/cluster/group-offsets.ts`,
    right: 'committedLeaderEpoch: lastEpoch,',
    wrong: '',
  },
  'runs a crashing job beside the other jobs of its last worker': {
    file: `${client}/share/quarantine.ts`,
    right: 'if (suspects.size === 0) return jobs',
    wrong: 'if (suspects.size >= 0) return jobs',
  },
  'starts the last attempt of a crashing job without a dead letter': {
    file: `${client}/share/dead-letter-queue.ts`,
    right: 'return this.#earlyLetters.size === 0 ? null : Promise.all(this.#earlyLetters)',
    wrong: 'return null',
  },
  'stays at a preferred replica that lags': {
    file: `${client}/consumer/reading.ts`,
    right: 'nowMs - reading.replicaActiveMs > idleReplicaMs || ',
    wrong: '',
  },
  'skips the first records of a recreated cluster': {
    file: `${client}/consumer/reading.ts`,
    right: 'return before !== null && before !== now &&',
    wrong: 'return false &&',
  },
  'waits for the next periodic refresh in a recreated cluster': {
    file: `${client}/cluster/topic-watch.ts`,
    right: 'recreationMs = 60_000',
    wrong: 'recreationMs = 0',
  },
  'gives up when a broker is away': {
    file: `${client}/cluster/cluster.ts`,
    right: 'throw new ConnectionError(`broker',
    wrong: 'throw new KafkaError(`broker',
  },
  'believes a broker that has just started that a topic is gone': {
    file: `${client}/cluster/known-topics.ts`,
    right: 'disbeliefMs = 5_000',
    wrong: 'disbeliefMs = 0',
    also: [{ file: `${client}/cluster/cluster.ts`, right: 'newTopicMs = 1_000', wrong: 'newTopicMs = 0' }],
  },
  'gives up a commit after a temporary error': {
    file: `${client}/consumer/progress/offset-commits.ts`,
    right: 'error instanceof LostError || !(isOutdated(error) || isRetriable(error))',
    wrong: 'error instanceof Error',
    also: [
      {
        file: `${client}/cluster/group-offsets.ts`,
        right: '      firstCommitError,\n',
        wrong: '      firstCommitError,\n      { retryForMs: 0 },\n',
      },
    ],
  },
  'blames a record when the schema registry refuses the worker': {
    file: `${client}/formats/registry-session.ts`,
    right: 'forRecord(this.#requests, this.#requests.byId<Answer>(id, subject, format))',
    wrong: 'this.#requests.byId<Answer>(id, subject, format)',
  },
  'blames any record of a transaction for one bad output': {
    file: `${client}/consumer/processing/exactly-once.ts`,
    right: 'if (count === 1 && (!isDenied',
    wrong: 'if ((!isDenied',
  },
  'commits a transaction without the records that found the buffer full': {
    file: `${client}/producer/producer.ts`,
    right: 'admit(this.sender.isTransactional)\n    this.accepted++',
    wrong: 'admit((this.accepted++, false))',
  },
  'keeps eachRecord waiting for the brokers after close has timed out': {
    file: `${client}/consumer/group-consumer.ts`,
    right: 'await this.#untilCutOff(this.#running)\n',
    wrong: 'await this.#running\n',
  },
}
