import type { Breaches } from './breach.ts'

export const streams: Breaches = {
  'streams/src/operators/expiry.ts': [
    {
      right: 'periodStart(id, timestampMs, afterMs), id',
      wrong: 'periodStart(id, timestampMs, afterMs) + afterMs, id',
      test: 'streams/test/expiry.unit.test.ts',
      title: 'a count starts again when its key',
    },
  ],
  'streams/src/time/waiting/sorted-input.ts': [
    {
      right: 'rank: Math.max(rank, lane.rank)',
      wrong: 'rank',
      test: 'streams/test/simulation/table-joins.thorough.test.ts',
      title: 'that is joined keeps the order',
    },
    {
      right: 'this.ahead.firstRank, postponedMs)',
      wrong: 'this.ahead.firstRank)',
      test: 'streams/test/simulation/table-joins.thorough.test.ts',
      title: 'a change that waits behind one from a wrong clock',
    },
  ],
  'streams/src/time/waiting/waiting-room.ts': [
    {
      right: 'task.onFlush(() => this.#save())',
      wrong: '',
      test: 'streams/test/simulation/table-joins.thorough.test.ts',
      title: 'that is joined keeps the order',
    },
  ],
  'streams/src/runtime/table-ends.ts': [
    {
      right: 'confirmed < stream.headResult) return true',
      wrong: 'confirmed < stream.headResult) return false',
      test: 'streams/test/simulation/default-options.thorough.test.ts',
      title: 'a record waits for an earlier row',
    },
  ],
  'streams/src/operators/window-retention.ts': [
    {
      right: 'Math.max(this.#gone.value, firstOpenAt(this.#windows, this.#graceMs, nowMs))',
      wrong: 'firstOpenAt(this.#windows, this.#graceMs, nowMs)',
      test: 'streams/test/simulation/old-windows.thorough.test.ts',
      title: 'a window that is gone does not start again',
    },
  ],
  'streams/src/runtime/tombstones/table-audit.ts': [
    {
      right: 'if (isFarBehind && this.#position < queue.endOffset) return this.#begin(this.#position)',
      wrong: '',
      test: 'streams/test/simulation/missed-tombstones.thorough.test.ts',
      title: 'while its instance was cut off',
    },
  ],
  'streams/src/operators/foreign-join.ts': [
    {
      right: 'results(key) === null',
      wrong: 'true',
      test: 'streams/test/simulation/table-joins.thorough.test.ts',
      title: 'an inner foreign-key join deletes a row',
    },
  ],
  'streams/src/state/expiry-index.ts': [
    {
      right: '{ ...slots[1]!, offset: slots[0]!.offset }',
      wrong: 'slots[1]!',
      test: 'streams/test/expiry-index.unit.test.ts',
      title: 'a backlog of any length',
    },
    {
      right: 'beforeMs: partitionPoint(slotCount, isReached) * slotMs',
      wrong: 'beforeMs: 0',
      test: 'streams/test/simulation/purges.thorough.test.ts',
      title: 'state without an index',
    },
  ],
  'streams/src/runtime/state-reader.ts': [
    {
      right: 'index.add(id, records.offset)',
      wrong: '',
      test: 'streams/test/simulation/purges.thorough.test.ts',
      title: 'a purge spares the open windows that a restore has read',
    },
  ],
  'streams/src/runtime/output.ts': [
    {
      right: 'await this.#producer.flush()\n    await commitOffsets(this.#cluster, offsets.flat()',
      wrong: 'await commitOffsets(this.#cluster, offsets.flat()',
      test: 'streams/test/simulation/watermark-reports.unit.test.ts',
      title: 'a watermark is reported only after',
    },
  ],
  'streams/src/time/step-clock.ts': [
    {
      right: 'timeMs <= this.#time.value',
      wrong: 'timeMs === this.#time.value',
      test: 'streams/test/watermarks.unit.test.ts',
      title: 'the time of a step never goes back',
    },
    {
      right: 'this.#earliestResultAt(this.#settledMs)',
      wrong: 'this.#earliestResultAt(this.nowMs)',
      test: 'streams/test/watermarks.unit.test.ts',
      title: 'the time of a step never goes back',
    },
    {
      right: 'this.#time = time',
      wrong: 'this.#time = { ...time }',
      test: 'streams/test/watermarks.unit.test.ts',
      title: 'the time of a step never goes back',
    },
  ],
  'streams/src/runtime/instance.ts': [
    {
      right: 'await this.tasks.restartSuperseded()',
      wrong: '',
      test: 'streams/test/simulation/rebalances.unit.test.ts',
      title: 'restarts only if another instance has committed',
    },
    {
      right: 'if (this.#membership !== null) await this.#attempt',
      wrong: 'await this.#attempt',
      test: 'streams/test/simulation/rebalances.unit.test.ts',
      title: 'processes nothing while it waits',
    },
    {
      right: 'this.#lock.then(act)',
      wrong: 'act()',
      test: 'streams/test/simulation/rebalances.unit.test.ts',
      title: 'a rebalance waits for the commit',
    },
  ],
}
