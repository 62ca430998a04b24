import type { Breaches } from './breach.ts'

export const undelete: Breaches = {
  'broker/src/extensions/undelete/kept-topic-store.ts': [
    {
      right: "{ op: 'delete', path, version: znodeVersion }",
      wrong: "{ op: 'delete', path }",
      test: 'broker/test/simulation/deletion/undelete-races.unit.test.ts',
      title: 'a purged topic is not undeleted',
    },
    {
      right: 'isPurged(topic) ? null : ',
      wrong: '',
      test: 'broker/test/simulation/deletion/undelete-races.unit.test.ts',
      title: 'a purged topic is not undeleted',
    },
  ],
  'broker/src/extensions/undelete/kept-topics.ts': [
    {
      right: 'formerIsr.includes(id)',
      wrong: 'true',
      test: 'broker/test/simulation/deletion/undelete-races.unit.test.ts',
      title: 'replicas that were in sync at the deletion',
    },
  ],
  'kafka-client/src/admin/kept-topics.ts': [
    {
      right: 'missing.filter(id => !accountedFor.has(id))',
      wrong: '[]',
      test: 'broker/test/simulation/deletion/undelete.test.ts',
      title: 'an undelete waits for the complete replica',
    },
  ],
  'broker/src/extensions/undelete/stray-logs.ts': [
    {
      right: 'if (log.logEndOffset === 0)',
      wrong: 'if (true)',
      test: 'broker/test/simulation/deletion/stray-logs.thorough.test.ts',
      title: 'a topic that ZooKeeper has lost keeps its log',
    },
  ],
  'broker/src/extensions/undelete/kept-transactions.ts': [
    {
      right: "{ op: 'check', path: keptTopicPath(kept.topicId), version: -1 },",
      wrong: '',
      test: 'broker/test/simulation/deletion/undelete-races.unit.test.ts',
      title: 'no outcome is saved for a topic',
    },
    {
      right: 'if (!isCode(error, zooKeeperErrorCode.NODEEXISTS)) throw error',
      wrong:
        "await zookeeper.setData(parent + '/' + kept.deletedMs + '-' + producerId, JSON.stringify(outcome))",
      test: 'broker/test/simulation/deletion/undelete-races.unit.test.ts',
      title: 'does not replace the outcome',
    },
    {
      right: 'epochOf(outcome) >= batchEpoch',
      wrong: 'true',
      test: 'broker/test/simulation/deletion/undelete.test.ts',
      title: 'has the same outcome after the undelete',
    },
  ],
}
