// The changes that `vivarium topics` makes in one step, and for which Apache has several tools.
import * as jobs from '@vivarium/jobs/internal'
import { Admin, type Cluster, type Replicas } from '@vivarium/kafka-client'
import { counted } from '@vivarium/platform/internal/base'
import type { CommandIo } from '../../../io.ts'
import { metadataOf } from '../../../kafka-tools/cluster.ts'
import { readableValue } from '../../../kafka-tools/config-values.ts'
import { confirmLoss } from '../../../kafka-tools/confirm-loss.ts'
import { addPartitions } from '../../../kafka-tools/topics-by-broker.ts'
import { dryRunNotice } from '../../../tool/conventions.ts'
import type { Output } from '../../../tool/output.ts'
import { suggestion } from '../../../tool/suggestion.ts'
import { ToolError } from '../../../tool/tool.ts'
import { describeMoves, reassign } from './replication.ts'

interface Alteration {
  /** null resets a config to the broker default. */
  configs: ReadonlyMap<string, string | null>
  /** −1 keeps the present partition count, and likewise the replication factor. */
  partitions: number
  replicationFactor: number
  assignment: Replicas | null
  throttle: number | null
  isDryRun: boolean
  /** Whether the user has agreed in advance to lose records. */
  isConfirmed: boolean
}

/** Alters topics. Everything that can be checked in advance is checked before the first change. */
export async function alterTopics(
  cluster: Cluster,
  names: readonly string[],
  change: Alteration,
  io: CommandIo,
  out: Output,
): Promise<void> {
  const { configs, partitions, replicationFactor, isDryRun } = change
  const { topics } = await metadataOf(cluster, names)
  const large = topics.find(topic => partitions > 0 && topic.partitions.length >= partitions)
  if (large !== undefined)
    throw new ToolError(
      `Topic ${large.name} already has ${counted(large.partitions.length, 'partition')}. --partitions is the new total, which can only grow`,
    )
  if (configs.size > 0) await checkConfigs(cluster, names, change)
  const moves = replicationFactor > 0 ? await planMoves(cluster, names, change, out) : []
  const values = Object.fromEntries(configs)
  const owners = names.map(name => ({ type: 'topic', name }) as const)
  await confirmLoss(
    cluster,
    { owners, changes: values },
    { needsAnswer: !isDryRun && !change.isConfirmed },
    io,
  )
  const report = (name: string, data: object, text: string) => {
    if (isDryRun) return out.result({ name, ...data, isDryRun }, `Would alter topic ${name}: ${text}.\n`)
    out.result({ updated: name, ...data }, '')
    out.notice(`Altered topic ${name}: ${text}.`)
  }

  if (configs.size > 0) {
    const texts = [...configs].map(([key, value]) =>
      value === null ? `default ${key}` : `${key}=${readableValue(key, value)}`,
    )
    for (const name of names) {
      if (!isDryRun) await new Admin(cluster).alterConfigs({ type: 'topic', name }, values)
      report(name, { configs: values }, texts.join(', '))
    }
  }
  // Replicas come before partitions, because new partitions get the replication factor of the existing ones.
  if (replicationFactor > 0) {
    if (isDryRun) out.notice(`Would reassign ${describeMoves(moves)}.`)
    else if (moves.length > 0) await reassign(cluster, moves, change.throttle, io, out)
    else if (change.throttle !== null) await removeLeftover(cluster, names, change.throttle, out)
    for (const name of names) report(name, { replicationFactor }, `replication factor ${replicationFactor}`)
  }
  if (partitions > 0) {
    if (!isDryRun) await addPartitions(cluster, topics, partitions, change.assignment)
    for (const name of names) report(name, { partitions }, counted(partitions, 'partition'))
  }
  if (isDryRun) out.notice(dryRunNotice)
}

async function planMoves(cluster: Cluster, names: readonly string[], change: Alteration, out: Output) {
  const minIsr = change.configs.get('min.insync.replicas')
  const wanted = {
    factor: change.replicationFactor,
    minIsr: typeof minIsr === 'string' ? Number(minIsr) : undefined,
  }
  const { planner, warnings } = await jobs.planReplication(cluster, names, wanted)
  for (const warning of warnings) out.notice(`Warning: ${warning}`)
  if (change.throttle !== null && planner.moves.length > 0)
    await new jobs.OwnThrottle(cluster).demandNoOther()
  return planner.moves
}

async function removeLeftover(cluster: Cluster, names: readonly string[], throttle: number, out: Output) {
  const outcome = await jobs.removeLeftoverThrottle(cluster, names, throttle)
  if (outcome === 'removed') out.notice('Removed the replication throttle of an earlier run.')
  if (outcome === 'kept')
    out.notice(
      'Warning: the brokers keep their replication throttle, because it also covers replicas that this command does not move. Fix: if it is not needed, delete the replication.throttled configs of the brokers and topics.',
    )
}

/** Refuses a misspelt or invalid config. */
async function checkConfigs(
  cluster: Cluster,
  names: readonly string[],
  { configs }: Alteration,
): Promise<void> {
  const admin = new Admin(cluster)
  for (const [topic, entries] of await admin.describeTopicConfigs(names)) {
    const present = new Map(entries.map(({ name, value }) => [name, value]))
    const unknown = [...configs.keys()].find(name => !present.has(name))
    if (unknown !== undefined)
      throw new ToolError(
        `Topic ${topic} has no config ${unknown}${suggestion(unknown, [...present.keys()])}`,
      )
    await admin.alterConfigs({ type: 'topic', name: topic }, Object.fromEntries(configs), {
      validateOnly: true,
    })
  }
}

/** Deletes the records that the topics have now. Their offsets continue from where they are. */
export async function truncateTopics(
  cluster: Cluster,
  names: readonly string[],
  isDryRun: boolean,
  out: Output,
): Promise<void> {
  const onTruncated = (name: string, records: number) =>
    out.result(
      { name, records, isDryRun },
      `${isDryRun ? 'Would delete' : 'Deleted'} ${counted(records, 'record')} of topic ${name}.\n`,
    )
  await jobs.truncateTopics(cluster, names, { isDryRun, onTruncated })
  if (isDryRun) out.notice(dryRunNotice)
}
