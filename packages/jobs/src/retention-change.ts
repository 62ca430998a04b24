/**
 * Estimates which records a change of retention or of the cleanup policy puts at risk.
 *
 * Brokers delete records within minutes of such a change, and nothing brings them back. So the commands and the
 * dashboard first show this estimate, and ask. It errs on the high side: it counts by offsets and timestamps, whereas
 * brokers delete whole segments, and keep imported records for their whole retention.
 */
import {
  Admin,
  type Cluster,
  type ConfigEntry,
  type ConfigResource,
  KafkaError,
} from '@vivarium/kafka-client'
import { offsetsOf, partitionsOf } from '@vivarium/kafka-client/internal'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { counted, readAhead } from '@vivarium/platform/internal/base'
import { demandLeaders } from './refusal.ts'

/** The new value of each setting; null removes a value. */
type Changes = Readonly<Record<string, string | null>>
type Value = ConfigEntry['synonyms'][number]

/** Each setting of a topic, and the brokers' settings that supply its default, in the order of their precedence. */
const brokerKeysOf = {
  'cleanup.policy': ['log.cleanup.policy'],
  'retention.bytes': ['log.retention.bytes'],
  'retention.ms': ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
} as const
type Key = keyof typeof brokerKeysOf
const keys = Object.keys(brokerKeysOf) as Key[]

const msPerUnit: Readonly<Record<string, number>> = {
  'log.retention.minutes': 60_000,
  'log.retention.hours': 3_600_000,
}
const precedence = ['DYNAMIC_TOPIC_CONFIG', 'DYNAMIC_BROKER_CONFIG', 'DYNAMIC_DEFAULT_BROKER_CONFIG'] as const
/** Records that expire within the brokers' usual check interval count as deleted. */
const horizonMs = 5 * 60_000
/** Brokers ignore a timestamp that is further ahead. */
const maxLeadMs = 24 * 3_600_000
const maxNamedTopics = 10

/** The candidates for each setting, of which the first one applies. */
type Candidates = (key: Key) => readonly Value[]

/** A limit that does not apply is infinite. */
interface Policy {
  readonly compacts: boolean
  readonly ms: number
  readonly bytes: number
}

interface PolicyChange {
  readonly before: Policy
  readonly after: Policy
}

/**
 * Returns a sentence about the records that a change of these topics or brokers would cost, or null if it costs none.
 * If the estimate fails, the sentence says so.
 */
export async function describeLoss(
  cluster: Cluster,
  owners: readonly ConfigResource[],
  changes: Changes,
): Promise<string | null> {
  try {
    const stricter = [...(await policyChanges(cluster, owners, changes))].filter(([, change]) =>
      isStricter(change),
    )
    const byTopic = new Map(stricter)
    const losses: { records: number; text: string }[] = []
    const unknown: string[] = []
    const estimate = (topic: string) =>
      lossOf(cluster, topic, byTopic.get(topic)!).catch(error => {
        unknown.push(unknownLoss(error))
        return { deleted: 0, exposed: 0 }
      })
    for await (const [topic, { deleted, exposed }] of readAhead([...byTopic.keys()], estimate)) {
      if (deleted > 0)
        losses.push({ records: deleted, text: `delete up to ${counted(deleted, 'record')} of ${topic}` })
      if (exposed > 0)
        losses.push({
          records: exposed,
          text: `expose ${counted(exposed, 'record')} of ${topic} to compaction`,
        })
    }
    if (losses.length === 0) return unknown[0] ?? null
    const texts = losses.sort((a, b) => b.records - a.records).map(({ text }) => text)
    const others = losses.slice(maxNamedTopics).reduce((sum, { records }) => sum + records, 0)
    const rest = others === 0 ? [] : [`affect ${counted(others, 'more record')} of other topics`]
    const known = `This change will ${new Intl.ListFormat('en').format([...texts.slice(0, maxNamedTopics), ...rest])}.`
    return unknown.length === 0
      ? known
      : `${known} The loss in ${counted(unknown.length, 'other topic')} is unknown.`
  } catch (error) {
    return unknownLoss(error)
  }
}

function unknownLoss(error: unknown): string {
  if (!(error instanceof KafkaError)) throw error
  return `This change may delete records, and their number is unknown: ${error.message}.`
}

/** The policy of each concerned topic, before and after the change. */
async function policyChanges(
  cluster: Cluster,
  owners: readonly ConfigResource[],
  changes: Changes,
): Promise<Map<string, PolicyChange>> {
  const admin = new Admin(cluster)
  const found = new Map<string, PolicyChange>()
  const topics = owners.filter(({ type }) => type === 'topic').map(({ name }) => name)
  // If a topic does not exist, the change itself reports that.
  const existing = topics.length > 0 && keys.some(key => key in changes) ? await cluster.refresh(topics) : []
  for (const [topic, entries] of await admin.describeTopicConfigs(
    existing.map(({ name }) => name),
    keys,
  )) {
    const before: Candidates = key => synonymsIn(entries, [key])
    const after: Candidates = key => changed(before(key), key, 'DYNAMIC_TOPIC_CONFIG', changes)
    found.set(topic, { before: policyOf(before), after: policyOf(after) })
  }

  const broker = owners.find(({ type }) => type === 'broker')
  if (broker === undefined || !keys.some(key => brokerKeysOf[key][0] in changes)) return found
  const names = (await cluster.refresh(null)).map(({ name }) => name)
  const configs = await admin.describeTopicConfigs(names, keys)
  const source = broker.name === '' ? 'DYNAMIC_DEFAULT_BROKER_CONFIG' : 'DYNAMIC_BROKER_CONFIG'
  for (const name of broker.name === '' ? cluster.brokers.keys().map(String) : [broker.name]) {
    const defaults = await admin.describeConfigs({ type: 'broker', name }, Object.values(brokerKeysOf).flat())
    for (const [topic, entries] of configs) {
      const own = (key: Key) =>
        synonymsIn(entries, [key]).filter(value => value.source === 'DYNAMIC_TOPIC_CONFIG')
      const before: Candidates = key => [...own(key), ...synonymsIn(defaults, brokerKeysOf[key])]
      const after: Candidates = key => changed(before(key), brokerKeysOf[key][0], source, changes)
      const change = { before: policyOf(before), after: policyOf(after) }
      if (isStricter(change)) found.set(topic, change)
    }
  }
  return found
}

function synonymsIn(entries: readonly ConfigEntry[], names: readonly string[]): Value[] {
  return names.flatMap(name => entries.find(entry => entry.name === name)?.synonyms ?? [])
}

/** The candidates of one setting after `name` has been changed at the level `source`. */
function changed(
  values: readonly Value[],
  name: string,
  source: (typeof precedence)[number],
  changes: Changes,
) {
  const value = changes[name]
  if (value === undefined) return values
  const higher: readonly string[] = precedence.slice(0, precedence.indexOf(source))
  const others = values.filter(other => other.source !== source)
  return [...others.filter(other => higher.includes(other.source)), { name, value, source }, ...others]
}

function policyOf(candidates: Candidates): Policy {
  const applied = (key: Key) => candidates(key).find(({ value }) => value !== null)
  const policy = applied('cleanup.policy')?.value ?? 'delete'
  const limit = (key: Key) => {
    const { name = key, value = '-1' } = applied(key) ?? {}
    const number = Number(value) * (msPerUnit[name] ?? 1)
    return policy.includes('delete') && number >= 0 ? number : Number.POSITIVE_INFINITY
  }
  return { compacts: policy.includes('compact'), ms: limit('retention.ms'), bytes: limit('retention.bytes') }
}

function isStricter({ before, after }: PolicyChange): boolean {
  return after.ms < before.ms || after.bytes < before.bytes || (after.compacts && !before.compacts)
}

async function lossOf(cluster: Cluster, topic: string, { before, after }: PolicyChange) {
  const info = await cluster.topic(topic)
  demandLeaders(info.partitions.map((each, partition) => ({ ...each, topic, partition })))
  const partitions = partitionsOf([info])
  const offsetsAt = async (at: 'earliest' | 'latest' | number) =>
    new Map((await offsetsOf(cluster, partitions, at)).map(({ partition, offset }) => [partition, offset]))
  const [starts, ends] = await Promise.all([offsetsAt('earliest'), offsetsAt('latest')])
  const nowMs = Math.floor(cluster.clock.wallMs())
  const young = after.ms < before.ms ? await offsetsAt(Math.max(0, nowMs + horizonMs - after.ms)) : null
  const implausible = young === null ? null : await offsetsAt(nowMs + maxLeadMs)
  const hasRecords = partitions.some(({ partition }) => ends.get(partition)! > starts.get(partition)!)
  const sizes =
    after.bytes < before.bytes && hasRecords ? await sizesOf(cluster, info.partitions, partitions) : null

  const loss = { deleted: 0, exposed: 0 }
  for (const each of partitions) {
    const [start, end] = [starts.get(each.partition)!, ends.get(each.partition)!]
    const firstYoung = young?.get(each.partition) ?? start
    // A record whose timestamp is ignored tells nothing about the age of the records behind it.
    const firstKept = firstYoung === implausible?.get(each.partition) ? end : firstYoung
    const sizeBytes = sizes?.get(partitionName(each)) ?? 0
    const excess = sizeBytes > after.bytes ? 1 - after.bytes / sizeBytes : 0
    loss.deleted += Math.max(firstKept - start, Math.ceil((end - start) * excess))
    if (after.compacts && !before.compacts) loss.exposed += end - start
  }
  return loss
}

/** The size of each partition at its leader, by name. */
async function sizesOf(
  cluster: Cluster,
  states: readonly { leader: number }[],
  partitions: readonly { topic: string; partition: number }[],
): Promise<Map<string, number>> {
  const sizes = new Map<string, number>()
  for (const [leader, led] of Map.groupBy(partitions, ({ partition }) => states[partition]!.leader)) {
    const directories = await new Admin(cluster).describeLogDirs(leader, led)
    for (const replica of directories.flatMap(({ replicas }) => replicas))
      sizes.set(partitionName(replica), Math.max(sizes.get(partitionName(replica)) ?? 0, replica.sizeBytes))
  }
  const unknown = partitions.find(partition => !sizes.has(partitionName(partition)))
  if (unknown !== undefined)
    throw new KafkaError(`the leader of ${partitionName(unknown)} does not tell its size`)
  return sizes
}
