import { counted } from '@vivarium/platform/internal/base'
import type { Output } from '../tool/output.ts'

export interface PartitionDescription {
  index: number
  /** Null if the partition has no leader. */
  leader: number | null
  replicas: readonly number[]
  isr: readonly number[]
  /** Replicas that a running reassignment adds and removes. */
  adding: readonly number[]
  removing: readonly number[]
}

export interface TopicDescription {
  name: string
  /** Null if the topic has no id. */
  topicId: string | null
  partitions: readonly PartitionDescription[]
  /** Config overrides, in the order of printing. */
  configs: ReadonlyMap<string, string>
  isMarkedForDeletion?: boolean
}

function replicationFactorOf({ partitions: [first] }: TopicDescription): number {
  return first === undefined ? 0 : first.replicas.length - first.adding.length
}

export function topicLine(topic: TopicDescription): string {
  const { name, topicId, partitions, configs } = topic
  const cells = [
    `Topic: ${name}`,
    ...(topicId === null ? [] : [`TopicId: ${topicId}`]),
    `PartitionCount: ${partitions.length}`,
    `ReplicationFactor: ${replicationFactorOf(topic)}`,
    `Configs: ${[...configs].map(([key, value]) => `${key}=${value}`).join(',')}`,
    ...(topic.isMarkedForDeletion ? ['MarkedForDeletion: true'] : []),
  ]
  return `${cells.join('\t')}\n`
}

/**
 * Formats the line that describes one partition. `withElr` adds the columns for eligible leader replicas
 * (KIP-966), which are always empty in a ZooKeeper-based cluster.
 */
export function partitionLine(
  topic: TopicDescription,
  partition: PartitionDescription,
  withElr: boolean,
): string {
  const { index, leader, replicas, isr, adding, removing } = partition
  const cells = [
    `\tTopic: ${topic.name}`,
    `Partition: ${index}`,
    `Leader: ${leader ?? 'none'}`,
    `Replicas: ${replicas.join(',')}`,
    `Isr: ${isr.join(',')}`,
    ...(adding.length + removing.length > 0
      ? [`Adding Replicas: ${adding.join(',')}`, `Removing Replicas: ${removing.join(',')}`]
      : []),
    ...(withElr ? ['Elr: N/A', 'LastKnownElr: N/A'] : []),
    ...(topic.isMarkedForDeletion ? ['MarkedForDeletion: true'] : []),
  ]
  return `${cells.join('\t')}\n`
}

/** Conditions for partitions that `--describe` shows. */
const conditions = {
  'under-replicated': ({ isr, replicas, adding }) => isr.length < replicas.length - adding.length,
  unavailable: ({ leader }, _, liveBrokers) => leader === null || !liveBrokers.has(leader),
  'under-min-isr': ({ isr }, minIsr) => isr.length < minIsr,
  'at-min-isr': ({ isr }, minIsr) => isr.length === minIsr,
} satisfies Record<
  string,
  (partition: PartitionDescription, minIsr: number, live: ReadonlySet<number>) => boolean
>
export type PartitionFilter = keyof typeof conditions
export const partitionFilters = Object.keys(conditions) as PartitionFilter[]

/** The choice of topics and partitions that `--describe` shows. */
export interface DescribeOptions {
  /** The output includes partitions that meet at least one of these conditions. */
  filters: readonly PartitionFilter[]
  onlyOverridden: boolean
  liveBrokers: ReadonlySet<number>
  minIsrOf: (topic: TopicDescription, partition: PartitionDescription) => number
  withElr: boolean
}

/** Prints the output of `--describe`. With filters, it contains only partitions. */
export function describe(topics: readonly TopicDescription[], options: DescribeOptions, out: Output): void {
  const { filters, onlyOverridden, liveBrokers, minIsrOf, withElr } = options
  for (const topic of topics) {
    if (onlyOverridden && topic.configs.size === 0) continue
    const partitions = topic.partitions.filter(
      partition =>
        filters.length === 0 ||
        filters.some(filter => conditions[filter](partition, minIsrOf(topic, partition), liveBrokers)),
    )
    if (filters.length > 0 && partitions.length === 0) continue
    if (out.isForTerminal) {
      out.text(terminalText(topic, onlyOverridden ? [] : partitions, out))
      continue
    }
    const lines = onlyOverridden ? [] : partitions.map(partition => partitionLine(topic, partition, withElr))
    const heading = filters.length === 0 ? topicLine(topic) : ''
    const data = { ...topic, configs: Object.fromEntries(topic.configs), partitions }
    out.result(data, `${heading}${lines.join('')}`)
  }
}

function terminalText(
  topic: TopicDescription,
  partitions: readonly PartitionDescription[],
  out: Output,
): string {
  const facts = [
    counted(topic.partitions.length, 'partition'),
    `replication factor ${replicationFactorOf(topic)}`,
    ...(topic.topicId === null ? [] : [`id ${topic.topicId}`]),
    ...(topic.isMarkedForDeletion ? ['marked for deletion'] : []),
  ]
  const configs = [...topic.configs].map(([key, value]) => `  ${key}=${value}\n`)
  const isMoving = partitions.some(({ adding, removing }) => adding.length + removing.length > 0)
  const headings = ['partition', 'leader', 'replicas', 'isr', ...(isMoving ? ['adding', 'removing'] : [])]
  const rows = partitions.map(({ index, leader, replicas, isr, adding, removing }) => {
    const lists = [replicas, isr, ...(isMoving ? [adding, removing] : [])]
    return [index, leader ?? 'none', ...lists.map(ids => ids.join(',') || '–')]
  })
  const table = rows.length === 0 ? '' : out.table(headings, rows)
  return `${topic.name}: ${facts.join(', ')}\n${configs.join('')}${table}\n`
}
