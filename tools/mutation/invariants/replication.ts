import type { Breaches } from './breach.ts'

export const replication: Breaches = {
  'broker/src/replication/outdated-logs.ts': [
    {
      right: '    this.#raiseWhenBrokersLeave()\n',
      wrong: '',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'that has missed them too',
    },
  ],
  'broker/src/replication/crashed-logs.ts': [
    {
      right: 'mark !== null || !directory.wasClean',
      wrong: '!directory.wasClean',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'does not hide the crash',
    },
    {
      right: 'mark !== null || !directory.wasClean',
      wrong: 'mark !== null',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'a snapshot that is seconds old',
    },
    {
      right: 'isNeeded === this.#marked.has(directory)',
      wrong: '!isNeeded',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'does not hide the crash',
    },
  ],
  'broker/src/replication/replica-manager.ts': [
    {
      right: 'found !== null && this.#crashed',
      wrong: 'present !== null && found !== null && this.#crashed',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'from just before an undelete',
    },
    {
      right: 'partition?.hasCrashed ?? true }',
      wrong: 'partition === null }',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'deleted while it waited',
    },
  ],
  'broker/src/controller/eligible-leaders.ts': [
    {
      right: 'return isOvertaken ?',
      wrong: 'return false ?',
      test: 'broker/test/simulation/below-min-isr.thorough.test.ts',
      title: 'is no longer eligible',
    },
  ],
  'broker/src/replication/committed-truncations.ts': [
    {
      right: 'logStartOffset) < highWatermark',
      wrong: 'logStartOffset) < 0',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'saves and reports the acknowledged records',
    },
    {
      right: 'logStartOffset) < highWatermark',
      wrong: 'logStartOffset) < Infinity',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'records that were never committed',
    },
  ],
  'broker/src/replication/outdated-followers.ts': [
    {
      right: 'this.#copying.get(id) !== expiredTombstones.revision',
      wrong: '!this.#copying.has(id)',
      test: 'broker/test/simulation/deletion/outdated-followers.thorough.test.ts',
      title: 'if a tombstone expires meanwhile',
    },
    {
      right: 'return [...this.#copying.keys()]',
      wrong: 'return []',
      test: 'broker/test/simulation/deletion/outdated-followers.thorough.test.ts',
      title: 'a slow follower finishes copying',
    },
  ],
  'broker/src/replication/fetched-batches.ts': [
    {
      right: 'log.logEndOffset >= leaderHighWatermark',
      wrong: 'true',
      test: 'broker/test/simulation/deletion/outdated-followers.thorough.test.ts',
      title: 'a leader that copied an already compacted log',
    },
    {
      right: 'recordCount <= lastOffset - baseOffset',
      wrong: 'false',
      test: 'broker/test/replication/outdated-followers.unit.test.ts',
      title: 'a gap that compaction has left inside a batch',
    },
  ],
  'broker/src/replication/replica-logs.ts': [
    {
      right: ' && !log.isSuperseded',
      wrong: '',
      test: 'broker/test/simulation/deletion/replica-logs.unit.test.ts',
      title: 'none of its earlier logs is opened again',
    },
    {
      right: ' && !mayBeElected',
      wrong: '',
      test: 'broker/test/simulation/deletion/replica-logs.unit.test.ts',
      title: 'unless the controller may elect it',
    },
    {
      right: "mark(log, 'isSuperseded')",
      wrong: 'remove(log)',
      test: 'broker/test/simulation/deletion/replica-logs.unit.test.ts',
      title: 'opened again or erased',
    },
  ],
  'zab/src/learner.ts': [
    {
      right: 'packet.epoch < acceptedEpoch',
      wrong: 'false',
      test: 'zab/test/learner.unit.test.ts',
      title: 'a learner leaves a leader that has an older epoch',
    },
    {
      right: 'packet.epoch > acceptedEpoch',
      wrong: 'false',
      test: 'zab/test/learner.unit.test.ts',
      title: 'to disk before it acknowledges them',
    },
    {
      right: 'zxid === this.#lastProposed + 1n',
      wrong: 'zxid > this.#lastProposed',
      test: 'zab/test/learner.unit.test.ts',
      title: 'skips a transaction',
    },
    {
      right: ' || oldest.zxid !== zxid',
      wrong: '',
      test: 'zab/test/learner.unit.test.ts',
      title: 'commits a wrong one',
    },
    {
      right: 'this.#historyZxid = packet.zxid',
      wrong: 'this.#historyZxid = packet.zxid; this.#effects.sendAck(packet.zxid)',
      test: 'zab/test/learner.unit.test.ts',
      title: 'to disk before it acknowledges them',
    },
  ],
  'broker/src/replication/partition.ts': [
    {
      right: '      this.hasCrashed = false\n',
      wrong: '',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'does not hide the crash',
    },
    {
      right: '>= leaderHighWatermark) this.hasCrashed = false',
      wrong: '>= leaderHighWatermark) {}',
      test: 'broker/test/simulation/recent-snapshots.thorough.test.ts',
      title: 'does not hide the crash',
    },
    {
      right: '!this.isLeader || hasMissedEpoch',
      wrong: 'hasMissedEpoch',
      test: 'broker/test/simulation/deletion/interrupted-copies.unit.test.ts',
      title: 'another broker may have led',
    },
    {
      right: ' || hasMissedEpoch',
      wrong: '',
      test: 'broker/test/simulation/deletion/interrupted-copies.unit.test.ts',
      title: 'another broker may have led',
    },
  ],
  'log-storage/src/write-turns.ts': [
    {
      right: 'if (this.#unwrittenCount === 0)',
      wrong: 'if (this.#unwrittenCount < 0)',
      test: 'log-storage/test/write-turns.unit.test.ts',
      title: 'a lone write',
    },
    {
      right: 'after(maxDelayMs,',
      wrong: 'after(1_000,',
      test: 'log-storage/test/write-turns.unit.test.ts',
      title: 'only for a moment',
    },
  ],
  'broker/src/replication/fetch-session.ts': [
    {
      right: 'this.#reading = null\n    this.#subscribeTo(partition)',
      wrong: 'this.#reading = null',
      test: 'broker/test/replication/fetch-sessions.unit.test.ts',
      title: 'stays away',
    },
  ],
  'broker/src/replication/fetch-sessions.ts': [
    {
      right: ' || session.isBusy',
      wrong: '',
      test: 'broker/test/replication/fetch-sessions.unit.test.ts',
      title: 'one request at a time',
    },
    {
      right: 'due.concat(named)',
      wrong: 'named.concat(due)',
      test: 'broker/test/replication/fetch-sessions.unit.test.ts',
      title: 'read first',
    },
  ],
}
