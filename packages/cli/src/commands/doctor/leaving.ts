// The checks before Apache's brokers replace ours. They find what Apache Kafka 3.9, or its migration to KRaft,
// would lose or break without a word.

import { inParallel } from '@vivarium/backup/internal'
import { mirrorMarkKey, readClusterId, readMirrorRecord } from '@vivarium/broker/internal'
import { paths, readConfig } from '@vivarium/broker/metadata'
import { Admin, type Cluster, ServerError } from '@vivarium/kafka-client'
import { checked, listKept } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { derivedMinIsr, rebalance } from '@vivarium/kafka-protocol/internal'
import type { ZooKeeper } from '@vivarium/zookeeper-client'
import { type Finding, ok, problem, some, warning } from './finding.ts'
import { examineWayBack } from './way-back.ts'
import { childrenOf, concurrentReads, ifMissing } from './znodes.ts'

export async function examineLeaving(cluster: Cluster, zk: ZooKeeper): Promise<Finding[]> {
  await zk.sync()
  const id = await zk.getData(paths.clusterId).catch(ifMissing)
  if (id === null || readClusterId(id.data) !== cluster.clusterId)
    return [
      problem(
        'ensemble',
        'does not belong to these brokers',
        'pass their zookeeper.connect as --zookeeper, including its chroot',
      ),
    ]
  const wayBack = await examineWayBack(cluster, zk)
  const findings = [
    ...(await examineGroups(cluster)),
    ...(await examineGroupConfigs(zk)),
    ...(await examineTopics(zk)),
    ...(await examineMinIsr(cluster)),
    ...(await examineOperations(cluster, zk)),
    ...wayBack.findings,
  ]
  const isReady = findings.every(({ severity }) => severity !== 'problem')
  return isReady
    ? [
        ...findings,
        ok(
          'leaving',
          `nothing else stands in the way of Apache’s brokers, from Kafka ${wayBack.release} on; see docs/guides/leaving.md`,
        ),
      ]
    : findings
}

async function examineGroups(cluster: Cluster): Promise<Finding[]> {
  return (await new Admin(cluster).listGroups()).flatMap(({ groupId, type, state }) => {
    const report = state === 'Empty' ? warning : problem
    if (type === 'consumer')
      return report(
        `group ${groupId}`,
        'uses the consumer protocol (KIP-848). Its consumers fail for good when their coordinator becomes Apache Kafka 3.9',
        'restart them with group.protocol=classic, and switch back on Kafka 4',
      )
    if (type !== 'share') return []
    return report(
      `group ${groupId}`,
      'is a share group, which gets no records from the first Apache Kafka 3.9 broker on, until Kafka 4 has share groups enabled',
      'let it finish its records, stop its members, and note its offsets with kafka-share-groups.sh --describe',
    )
  })
}

async function examineGroupConfigs(zk: ZooKeeper): Promise<Finding[]> {
  return (await readConfigs(zk, 'groups')).flatMap(([entity, config]) => {
    const group = decodeURIComponent(entity)
    const entries = Object.entries(config).map(([key, value]) => `${key}=${value}`)
    if (entries.length === 0) return []
    return warning(
      `group ${group}`,
      'has settings that Apache’s migration to KRaft drops',
      `on Kafka 4, before the group starts, run: kafka-configs.sh --bootstrap-server "$BROKERS" --alter --entity-type groups --entity-name ${quoted(group)} --add-config ${quoted(entries.join(','))}`,
    )
  })
}

async function examineTopics(zk: ZooKeeper): Promise<Finding[]> {
  const findings: Finding[] = []
  for (const [topic, config] of await readConfigs(zk, 'topics')) {
    if (mirrorMarkKey in config)
      findings.push(
        problem(
          `topic ${topic}`,
          'is mirrored, and Apache’s brokers would let producers write to it',
          'run vivarium mirror promote',
        ),
      )
    if (config['remote.storage.enable']?.trim().toLowerCase() === 'true')
      findings.push(
        warning(
          `topic ${topic}`,
          'is tiered, and Apache’s brokers cannot read its remote segments without a plugin',
          'install Aiven’s tiered storage plugin on them first; see docs/guides/tiered-storage.md',
        ),
      )
  }
  return findings
}

/** Apache's brokers derive no minimum, so a single replica would acknowledge writes to these topics. */
async function examineMinIsr(cluster: Cluster): Promise<Finding[]> {
  const topics = (await cluster.refresh(null)).filter(({ partitions }) =>
    partitions.some(({ replicas }) => derivedMinIsr(replicas.length) > 1),
  )
  const configs = await new Admin(cluster).describeTopicConfigs(
    topics.map(({ name }) => name),
    ['min.insync.replicas'],
  )
  const derived = [...configs]
    .filter(([, [entry]]) => entry?.source === 'DEFAULT_CONFIG')
    .map(([name]) => name)
  if (derived.length === 0) return []
  return [
    warning(
      `topics ${some(derived.sort())}`,
      'set no min.insync.replicas, which falls from 2 to 1 with the first of Apache’s brokers',
      'run vivarium configs alter TOPIC min.insync.replicas=2 for each, or set it for all brokers if no topic has two replicas',
    ),
  ]
}

async function examineOperations(cluster: Cluster, zk: ZooKeeper): Promise<Finding[]> {
  const findings: Finding[] = []
  // The znodes are checked first, because a cluster that already has one of Apache's brokers lists no kept topics.
  const hasKeptTopics = (await childrenOf(zk, '/admin/kept_topics')).length > 0
  for (const { name } of hasKeptTopics ? await listKept(cluster, null) : [])
    findings.push(
      problem(
        `deleted topic ${name}`,
        'is kept for an undelete, and Apache’s brokers would never erase it',
        `run vivarium undelete ${name}, or vivarium undelete purge ${name}`,
      ),
    )
  const status = await cluster
    .controller(rebalance, {}, answer => [answer.errorCode])
    .catch(error => {
      // An Apache Kafka controller runs no rebalance.
      if (error instanceof ServerError && error.code === errorCode.UNSUPPORTED_VERSION) return null
      throw error
    })
  if (status !== null && checked(status, 'Asking for the rebalance').state === 'running')
    findings.push(
      problem(
        'brokers',
        'are being drained or rebalanced, which Apache’s controller would not continue',
        'wait, or run vivarium rebalance --cancel',
      ),
    )
  const drained = status?.drained.filter(id => cluster.brokers.has(id)) ?? []
  if (drained.length > 0)
    findings.push(
      warning(
        `brokers ${drained.join(', ')}`,
        'are drained, but Apache’s controller would give them new replicas',
        'shut them down',
      ),
    )

  const topics = await cluster.refresh(null)
  const restores = new Set(await childrenOf(zk, '/admin/restores'))
  for (const { name, topicId } of topics)
    if (restores.has(topicId) || restores.has(`topic:${name}`))
      findings.push(
        problem(
          `topic ${name}`,
          'is being restored, which needs Vivarium’s brokers',
          'finish vivarium restore, or delete the topic',
        ),
      )
  const mirror = readMirrorRecord((await zk.getData('/admin/mirror').catch(ifMissing))?.data ?? null)
  if (mirror.sourceClusterId !== null && !mirror.isPromoted)
    findings.push(
      problem('mirror', `still follows cluster ${mirror.sourceClusterId}`, 'run vivarium mirror promote'),
    )
  return findings
}

async function readConfigs(zk: ZooKeeper, type: 'groups' | 'topics') {
  const entities = (await childrenOf(zk, paths.configs(type))).sort()
  const configs = new Map<string, Record<string, string>>()
  const read = async (entity: string) => {
    const path = paths.config(type, entity)
    configs.set(entity, readConfig(path, (await zk.getData(path).catch(ifMissing))?.data ?? null))
  }
  await inParallel(entities, read, concurrentReads)
  return entities.map(entity => [entity, configs.get(entity)!] as const)
}

/** Quotes a word for a POSIX shell. A client chooses its group id, so the id can contain any character. */
function quoted(word: string): string {
  return /^[\w.,=-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
}
