import type { Breaches } from './breach.ts'

export const clients: Breaches = {
  'kafka-client/src/producer/sender.ts': [
    {
      right: 'if (this.#terms.transactionalId !== null) this.#fail(error)',
      wrong: '',
      test: 'kafka-client/test/producer/transaction-scopes.unit.test.ts',
      title: 'after a broker has refused one of its records',
    },
    {
      right: 'batch.isUncertain = true',
      wrong: '',
      test: 'kafka-client/test/producer/writing.slow.test.ts',
      title: 'that may have been written is abandoned',
    },
    {
      right: 'if (outbox.isSending) {',
      wrong: 'if (false) {',
      test: 'kafka-client/test/cluster/requests-in-flight.unit.test.ts',
      title: 'one request in flight for each leader',
    },
    {
      right: 'const isIdle = this.#requestsTo(leader) === 0',
      wrong: 'const isIdle = true',
      test: 'kafka-client/test/cluster/requests-in-flight.unit.test.ts',
      title: 'one request in flight for each leader',
    },
    {
      right: ' || batch.turn > this.#openTurn) continue',
      wrong: ') continue',
      test: 'kafka-client/test/producer/transactions.test.ts',
      title: 'leaves later ones to the next transaction',
    },
  ],
  'kafka-client/src/producer/outbox.ts': [
    {
      right: 'const doubtful = first.isUncertain ?',
      wrong: 'const doubtful = false ?',
      test: 'kafka-client/test/cluster/requests-in-flight.unit.test.ts',
      title: 'behind an expired one is not written again',
    },
    {
      right: 'return nowMs - this.#confirmedMs < trustMs',
      wrong: 'return true',
      test: 'kafka-client/test/cluster/requests-in-flight.unit.test.ts',
      title: 'the first batch of a producer is never followed',
    },
  ],
  'kafka-client/src/cluster/silent-brokers.ts': [
    {
      right: '.filter(({ lateFromMs }) => lateFromMs <= nowMs)',
      wrong: '',
      test: 'kafka-client/test/cluster/silent-brokers.unit.test.ts',
      title: 'asked only about late requests',
    },
    {
      right: '!this.#witnessesInFlight.has(id) && ',
      wrong: '',
      test: 'kafka-client/test/cluster/silent-brokers.unit.test.ts',
      title: 'asked only about late requests',
    },
    {
      right: 'new ConnectionError(problem)',
      wrong: 'new Error(problem)',
      test: 'kafka-client/test/cluster/silent-brokers.unit.test.ts',
      title: 'is not duplicated by the retry',
    },
    {
      right: 'late.some(({ isQuestion }) => !isQuestion)',
      wrong: 'true',
      test: 'broker/test/simulation/isolated-machines.slow.test.ts',
      title: 'stops polling for metadata once it is idle',
    },
  ],
  'kafka-client/src/consumer/processing/denied-outputs.ts': [
    {
      right: 'this.#successes > partition.successes',
      wrong: 'this.#successes > 0',
      test: 'kafka-client/test/consumer/denied-outputs.thorough.test.ts',
      title: 'outputs that succeeded before a denial',
    },
    {
      right: 'partition.successes = this.#successes',
      wrong: '',
      test: 'kafka-client/test/consumer/denied-outputs.thorough.test.ts',
      title: 'one success convicts only one record',
    },
    {
      right: 'if (!this.#refusals.tolerate(error)) throw error',
      wrong: 'if (!this.#refusals.tolerate(error)) return true',
      test: 'kafka-client/test/consumer/denied-outputs.thorough.test.ts',
      title: 'all outputs are denied',
    },
  ],
  'kafka-client/src/consumer/processing/exactly-once.ts': [
    {
      right: 'sendOffsets(all, membership)',
      wrong: "sendOffsets(all, { ...membership, generationId: -1, memberId: '' })",
      test: 'kafka-client/test/producer/transaction-scopes.unit.test.ts',
      title: 'commits its offsets with its generation',
    },
    {
      right: 'await this.#retry(() => this.#abort())',
      wrong: '',
      test: 'kafka-client/test/producer/transaction-scopes.unit.test.ts',
      title: 'no handler runs during a commit',
    },
    {
      right: 'await this.#retry(() => this.#fetcher.rewindToCommitted())',
      wrong: '',
      test: 'kafka-client/test/producer/transaction-scopes.unit.test.ts',
      title: 'no handler runs during a commit',
    },
  ],
  'kafka-client/src/consumer/processing/outages.ts': [
    {
      right: "wantsProbe: verdict === 'probe' && this.#healthChecks === null",
      wrong: 'wantsProbe: true',
      test: 'kafka-client/test/outages-interrupted.slow.test.ts',
      title: 'keep records and their order through a pause',
    },
  ],
  'kafka-client/src/consumer/processing/look-ahead.ts': [
    {
      right: 'return isFirst',
      wrong: 'return true',
      test: 'kafka-client/test/outages.slow.test.ts',
      title: 'a probe never overtakes',
    },
  ],
  'kafka-client/src/share/quarantine.ts': [
    {
      right: 'this.#running !== null || this.#waiting.length > 0',
      wrong: 'this.#waiting.length > 0',
      test: 'kafka-client/test/share/queue-decisions.unit.test.ts',
      title: 'a suspected poison job waits for earlier',
    },
    {
      right: '!isConfirmed && nowMs < this.#untilMs',
      wrong: 'false',
      test: 'kafka-client/test/share/queue-decisions.unit.test.ts',
      title: 'a suspected poison job waits for earlier',
    },
    {
      right: 'job.deliveries + 1',
      wrong: 'job.deliveries',
      test: 'kafka-client/test/share/queue-decisions.unit.test.ts',
      title: 'is not suspected of crashing a worker',
    },
  ],
  'kafka-client/src/consumer/processing/record-loop.ts': [
    {
      right: 'while (this.#transactions?.ending) await this.#transactions.ending',
      wrong: '',
      test: 'kafka-client/test/producer/transaction-scopes.unit.test.ts',
      title: 'no handler runs during a commit',
    },
    {
      right: 'outages.processedEarly(position, record)',
      wrong: 'this.#fetcher.finish(position, record.offset + 1)',
      test: 'kafka-client/test/outages.slow.test.ts',
      title: 'a successful probe commits no offset',
    },
    {
      right: '!this.#isActive(current) || position.movedTo !== null',
      wrong: '!this.#isActive(current) || current !== position',
      test: 'kafka-client/test/outages.slow.test.ts',
      title: 'bad records of a single partition',
    },
  ],
}
