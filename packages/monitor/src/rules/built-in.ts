// The dashboard's pages import this module, so the rules must not depend on Node.js modules. The pages' build
// removes the fields that find and explain alerts.

import type { AlertRecord } from '../records.ts'
import { anomalyRules } from './anomaly-rules.ts'
import { groupRules } from './groups/group-rules.ts'
import { lossRules } from './groups/loss-rules.ts'
import { queueRules } from './groups/queue-rules.ts'
import { streamRules } from './groups/stream-rules.ts'
import { brokerRules } from './kafka/broker-rules.ts'
import { clientRules } from './kafka/client-rules.ts'
import { namingOtherFiles } from './kafka/disk-users.ts'
import { faultRules } from './kafka/fault-rules.ts'
import { kafkaRules } from './kafka/kafka-rules.ts'
import { layoutRules } from './kafka/layout-rules.ts'
import { mirrorRules } from './kafka/mirror-rules.ts'
import { quorumRules } from './kafka/quorum-rules.ts'
import { remoteStorageRules } from './kafka/remote-storage-rules.ts'
import { logPatterns } from './logs/log-patterns.ts'
import { logRules } from './logs/log-rules.ts'
import { monitorRules } from './monitor-rules.ts'
import { subjectsOf } from './origin.ts'
import { type Relations, unrelated } from './relations.ts'
import type { Rule } from './rule.ts'
import { serviceRules } from './service-rules.ts'
import { upkeepRules } from './upkeep-rules.ts'
import { ensembleRules } from './zookeeper/ensemble-rules.ts'
import { serverRules } from './zookeeper/server-rules.ts'

const aboutBrokerDisks = ['BrokerDiskFull', 'DiskReserveReached', 'DiskFills']

/** All rules with their default settings. docs/alerts.md is generated from them. */
export const rules: readonly Rule[] = [
  ...ensembleRules,
  ...serverRules,
  ...logRules,
  ...anomalyRules,
  ...kafkaRules,
  ...groupRules,
  ...clientRules,
  ...lossRules,
  ...queueRules,
  ...streamRules,
  ...quorumRules,
  ...layoutRules,
  ...remoteStorageRules,
  ...brokerRules,
  ...faultRules,
  ...upkeepRules,
  ...mirrorRules,
  ...serviceRules,
  ...monitorRules,
].map(rule => (aboutBrokerDisks.includes(rule.name) ? namingOtherFiles(rule) : rule))

const ofZooKeeper = new Set([...ensembleRules, ...serverRules].map(({ name }) => name))

/** Whether an alert is about the ensemble, whose servers have these names, or about its clients. */
export function concernsZooKeeper(
  { rule, labels }: Pick<AlertRecord, 'rule' | 'labels'>,
  servers: readonly string[],
): boolean {
  if (ofZooKeeper.has(rule) || subjectsOf({ labels }).service === 'zookeeper') return true
  return rule in logPatterns && servers.includes(labels.server ?? '')
}

const byName = new Map(rules.map(rule => [rule.name, rule]))

/** Returns the declared relations of an alert's rule. */
export function relationsOf({ rule }: { rule: string }): Relations {
  return byName.get(rule) ?? unrelated
}
