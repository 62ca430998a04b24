import type { Breaches } from './breach.ts'

export const transactions: Breaches = {
  'log-storage/src/producers/producer-state.ts': [
    {
      right: 'this.#producers.get(id)?.batches.slice(1 - keptBatches) ?? []',
      wrong: '[]',
      test: 'log-storage/test/producers.unit.test.ts',
      title: 'the retries of all five',
    },
    {
      right: 'producerEpoch < known.epoch',
      wrong: 'false',
      test: 'log-storage/test/producers.unit.test.ts',
      title: 'an old one is refused',
    },
    {
      right: 'marker.coordinatorEpoch < known.coordinatorEpoch',
      wrong: 'false',
      test: 'log-storage/test/producers.unit.test.ts',
      title: 'a marker of an older coordinator is refused',
    },
    {
      right: 'baseSequence !== expected',
      wrong: 'baseSequence < expected',
      test: 'log-storage/test/producers.unit.test.ts',
      title: 'sequence numbers have no gap',
    },
    {
      right: 'if (repeated !== null) return repeated',
      wrong: '',
      test: 'log-storage/test/producers.unit.test.ts',
      title: 'its last five batches are recognised',
    },
    {
      right: 'this.#admitted.get(producerId) !== producerEpoch',
      wrong: 'false',
      test: 'log-storage/test/producer-state.unit.test.ts',
      title: 'a producer begins another transaction',
    },
    {
      right: 'isIdle && transactionStart < 0',
      wrong: 'isIdle',
      test: 'log-storage/test/producers.unit.test.ts',
      title: 'except those with an open transaction',
    },
  ],
  'broker/src/transactions/commit-pause.ts': [
    {
      right: '&& this.#isCommitting()',
      wrong: '&& false',
      test: 'broker/test/transactions/commit-pause.unit.test.ts',
      title: 'if a commit stays in flight',
    },
    {
      right: 'Math.min(timeoutMs, maxPauseMs)',
      wrong: 'timeoutMs',
      test: 'broker/test/transactions/commit-pause.unit.test.ts',
      title: 'a pause ends by itself',
    },
    {
      right: 'this.#current?.id !== id',
      wrong: 'this.#current === null',
      test: 'broker/test/transactions/commit-pause.unit.test.ts',
      title: 'the pause of another backup',
    },
    {
      right: 'if (this.#current !== null) return false',
      wrong: '',
      test: 'broker/test/transactions/commit-pause.unit.test.ts',
      title: 'the pause of another backup',
    },
  ],
  'broker/src/transactions/hanging-transactions.ts': [
    {
      right: 'epochsOf(traces).size === count',
      wrong: 'true',
      test: 'broker/test/simulation/hanging-transactions.thorough.test.ts',
      title: 'a live coordinator is still loading',
    },
    {
      right: '!(await this.#areCurrent(traces))',
      wrong: 'false',
      test: 'broker/test/simulation/hanging-transactions.thorough.test.ts',
      title: 'a coordinator that ZooKeeper has deposed',
    },
    {
      right: '!(await this.#stillLeads(transaction))',
      wrong: 'false',
      test: 'broker/test/simulation/deletion/undelete.test.ts',
      title: 'a leader that has missed a deletion does not abort',
    },
    {
      right: 'aborted || !isUnchanged(transaction)',
      wrong: 'aborted',
      test: 'broker/test/simulation/hanging-transactions.thorough.test.ts',
      title: 'has written since the coordinators were asked',
    },
    {
      right: ' || isBeingRestored(partition, id)',
      wrong: '',
      test: 'backup/test/mishaps.slow.test.ts',
      title: 'whose marker an interrupted restore has not written yet',
    },
  ],
}
