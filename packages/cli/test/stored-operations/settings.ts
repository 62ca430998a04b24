import type { StoredClusterOptions } from '../../../test-support/src/stored-cluster.ts'

const centuryMs = 100 * 365 * 86_400_000
const oneReplica = ['offsets.topic.replication.factor=1', 'transaction.state.log.replication.factor=1']

/** A deleted topic must outlast all releases that open its sample. */
export const keepsTopics: StoredClusterOptions = {
  settings: [...oneReplica, `vivarium.deleted.topic.retention.ms=${centuryMs}`],
}

export const loneBroker: StoredClusterOptions = { brokers: [1], settings: oneReplica }
