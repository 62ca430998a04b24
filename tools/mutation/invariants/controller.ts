import type { Breaches } from './breach.ts'

export const controller: Breaches = {
  'broker/src/controller/metadata-pace.ts': [
    {
      right: ' && !deletes',
      wrong: '',
      test: 'broker/test/controller/control-queues.unit.test.ts',
      title: 'are never held back',
    },
    {
      right: ' && brokerIds === this.#brokerIds',
      wrong: " && this.#brokerIds !== ''",
      test: 'broker/test/controller/control-queues.unit.test.ts',
      title: 'urgent changes are sent immediately',
    },
  ],
  'broker/src/controller/replica-survey.ts': [
    {
      right: 'leaderEpoch < this.#firstEpoch',
      wrong: 'false',
      test: 'broker/test/controller/replica-survey.unit.test.ts',
      title: 'from before the last leader',
    },
    {
      right: 'found?.brokerEpoch === broker.epoch',
      wrong: 'found',
      test: 'broker/test/controller/replica-survey.unit.test.ts',
      title: 'must report again',
    },
  ],
  'broker/src/controller/leader-choice.ts': [
    {
      right: 'expected.some(isInSync) && ',
      wrong: 'false && ',
      test: 'broker/test/controller/leader-choice.unit.test.ts',
      title: 'waits for an in-sync one',
    },
    {
      right: 'pastGrace.length >= quorum',
      wrong: 'pastGrace.length >= 1',
      test: 'broker/test/controller/leader-choice.unit.test.ts',
      title: 'waits for all replicas',
    },
    {
      right: ' && witnesses.some(({ isPastGrace }) => isPastGrace)',
      wrong: '',
      test: 'broker/test/controller/leader-choice.unit.test.ts',
      title: 'that has just answered',
    },
    {
      right: 'epoch >= 0 && epoch === other.lastEpoch',
      wrong: 'true',
      test: 'broker/test/controller/leader-choice.unit.test.ts',
      title: 'a later epoch does not beat',
    },
    {
      right: 'own.startOffset < deleteBefore ?',
      wrong: 'false ?',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'has first deleted',
    },
    {
      right: '  if (one === null) return true\n',
      wrong: '  if (one === null) return false\n',
      test: 'broker/test/controller/leader-choice.unit.test.ts',
      title: 'only if no replica has more',
    },
  ],
  'broker/src/controller/replica-reports.ts': [
    {
      right: '[...lacking, ...deposed]',
      wrong: 'deposed',
      test: 'broker/test/controller/replica-survey.unit.test.ts',
      title: 'is not eligible afterwards',
    },
  ],
  'broker/src/controller/failover.ts': [
    {
      right: 'if (leader === -1) partition.survey',
      wrong: 'if (false) partition.survey',
      test: 'broker/test/controller/replica-survey.unit.test.ts',
      title: 'a new controller asks again',
    },
  ],
  'broker/src/controller/reassignment.ts': [
    {
      right: 'if (dropped.length > 0) partition.survey',
      wrong: 'if (false) partition.survey',
      test: 'broker/test/controller/replica-survey.unit.test.ts',
      title: 'when it is added again',
    },
  ],
  'broker/src/controller/leader-election.ts': [
    {
      right: "if (strategy.kind !== 'offline') return null",
      wrong: "if (strategy.kind !== 'offline' && replicas.length > 1) return null",
      test: 'broker/test/simulation/missing-volumes.thorough.test.ts',
      title: 'to the empty replica alone waits',
    },
    {
      right: ', target.length),',
      wrong: ', replicas.length),',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'to the only surviving broker',
    },
  ],
  'broker/src/extensions/rebalance/obstacles.ts': [
    {
      right: ' && !view.awaitsQuorum(topic, partition)',
      wrong: '',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'a drain replaces the brokers',
    },
  ],
  'broker/src/controller/control-queues.ts': [
    {
      right: ' && !this.#pace.mayHold(request)) this.#release()',
      wrong: ' && false) this.#release()',
      test: 'broker/test/controller/control-queues.unit.test.ts',
      title: 'urgent changes are sent immediately',
    },
    {
      right: 'this.#release?.()\n    const leftMs = Math.min(timeoutMs,',
      wrong: 'const leftMs = Math.min(0,',
      test: 'broker/test/controller/control-queues.unit.test.ts',
      title: 'urgent changes are sent immediately',
    },
  ],
  'broker/src/extensions/rebalance/planner/planner.ts': [
    {
      right: 'this.#ledger.arrive(disk, sign * of.bytes)',
      wrong: 'void disk',
      test: 'broker/test/rebalance/disk-plans.unit.test.ts',
      title: 'fits on the disks in any order',
    },
    {
      right: ' && staying.some(id => this.#rackOf(id) === racks.get(from))',
      wrong: '',
      test: 'broker/test/rebalance/disk-plans.unit.test.ts',
      title: 'force two replicas into the same rack',
    },
    {
      right: 'return !losesRack &&',
      wrong: 'return',
      test: 'broker/test/rebalance/planner.unit.test.ts',
      title: 'are rebalanced evenly from 3 to 6',
    },
    {
      right: 'this.#update(placement, saved[at]!)',
      wrong: 'void at',
      test: 'broker/test/rebalance/planner.unit.test.ts',
      title: 'repeated planning terminates',
    },
  ],
  'broker/src/extensions/rebalance/round.ts': [
    {
      right: '!slots.areFree(busyBrokers(move)) || ',
      wrong: '',
      test: 'broker/test/simulation/rebalance-moves.unit.test.ts',
      title: 'five moves at a time',
    },
    {
      right: 'measurement.claim(move)',
      wrong: 'measurement.claim(move) ?? []',
      test: 'broker/test/simulation/rebalance-moves.unit.test.ts',
      title: 'five moves at a time',
    },
    {
      right: ' || !canComplete(move)',
      wrong: '',
      test: 'broker/test/simulation/rebalance-moves.unit.test.ts',
      title: 'five moves at a time',
    },
    {
      right: '.filter(canComplete)',
      wrong: '',
      test: 'broker/test/simulation/rebalance-moves.unit.test.ts',
      title: 'five moves at a time',
    },
  ],
  'broker/src/extensions/rebalance/controller-view.ts': [
    {
      right: '!isUnchanged || ',
      wrong: '',
      test: 'broker/test/simulation/rebalance-moves.unit.test.ts',
      title: 'reassigned since the plan',
    },
  ],
  'broker/src/extensions/rebalance/rebalancer.ts': [
    {
      right: 'await this.#revertOverflowing(run, run.measurement)',
      wrong: '',
      test: 'broker/test/simulation/rebalance-disks.slow.test.ts',
      title: 'runs out of disk space reverts its reassignments',
    },
    {
      right: 'return this.#run.progress.problem(clock.monotonicMs(), this.throttle!)',
      wrong: "return ''",
      test: 'broker/test/simulation/rebalance-disks.slow.test.ts',
      title: 'producers write faster than the throttle',
    },
    {
      right: "return state === 'running'",
      wrong: 'return true',
      test: 'broker/test/simulation/rebalance.thorough.test.ts',
      title: 'and removes its throttle',
    },
    {
      right: 'if (!isBug(error)) throw error',
      wrong: 'throw error',
      test: 'broker/test/simulation/rebalance-disks.slow.test.ts',
      title: 'a bug stops the rebalancer',
    },
  ],
  'broker/src/controller/condensed-requests.ts': [
    {
      right: '{ ...requests.at(-1)!.body, type, topicStates }',
      wrong: 'Object.assign(requests.at(-1)!.body, { type, topicStates })',
      test: 'broker/test/controller/control-queues.unit.test.ts',
      title: 'merging leaves the queued requests',
    },
  ],
  'broker/src/extensions/rebalance/plan.ts': [
    {
      right: 'if (stranded.length > 0)',
      wrong: 'if (false)',
      test: 'broker/test/simulation/rebalance-disks.slow.test.ts',
      title: 'a drain that does not fit is refused',
    },
  ],
}
