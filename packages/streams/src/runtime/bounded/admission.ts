/**
 * Decides whether an instance may start, in view of the application's last run with `untilEnd`.
 *
 * | last run                   | start with `untilEnd`                             | other start                   |
 * |----------------------------|---------------------------------------------------|-------------------------------|
 * | none                       | a new run, unless instances are running           | goes on                       |
 * | unfinished                 | joins or continues it                             | refused while it has instances |
 * | finished                   | the same run if no input is new, else a new run   | goes on                       |
 *
 * Leaving a run behind that has emitted final results is refused, unless that is tolerated. A start without `untilEnd`
 * removes the stored run, so the instances beside a stored run belong to it. If two starts race nevertheless, the
 * group's leader gives tasks only to its own kind (`membership.ts`).
 */
import { isDeepStrictEqual } from 'node:util'
import { Admin, type Cluster, type PartitionOffset } from '@vivarium/kafka-client'
import { confirmedEnds, offsetsOf, partitionKey, partitionsOf } from '@vivarium/kafka-client/internal'
import type { Topology } from '../../topology.ts'
import { resetTool } from '../expired-offsets.ts'
import type { StartOptions } from '../options.ts'
import { TopologyError } from '../partitions.ts'
import type { Refuse } from '../risks.ts'
import { hasClosedIn } from './run-notes.ts'
import { type InputRange, type StoredRun, StoredRuns } from './stored-runs.ts'

/** An instance that is about to join its group. */
export interface Starter {
  readonly cluster: Cluster
  readonly topology: Topology
  readonly options: StartOptions
  readonly refuse: Refuse
  /** The member id of a crashed predecessor, which it takes over. */
  readonly memberId: string
}

const crashHint = 'An instance that has crashed counts as running until its sessionTimeout has passed'

/** Throws a TopologyError if the end of the input would cut off the application's own results. */
export function checkBoundedTopology({ applicationId, nodes }: Topology): void {
  const outputs = new Set(nodes.map(({ sink }) => sink?.topic))
  const own = nodes
    .flatMap(({ source }) => (source?.internal === null ? source.topics : []))
    .find(topic => outputs.has(topic))
  if (own !== undefined)
    throw new TopologyError(
      `'${applicationId}' both writes and reads topic '${own}', so with untilEnd it would miss the records that it writes there. Connect these steps with repartition, or run two applications one after the other`,
    )
}

/** Returns the run that an instance with `untilEnd` takes part in. */
export async function admitBounded(starter: Starter): Promise<StoredRun> {
  const { cluster, topology, options } = starter
  const runs = new StoredRuns(cluster, topology.applicationId)
  await runs.createTopic(options.replicationFactor ?? -1)
  // The members come first, because an instance stores its run before it joins.
  const hasOthers = await hasOtherInstances(starter)
  const last = await runs.read()
  const inputs = await rangesOf(starter)
  if (last !== undefined && continues(last, inputs, topology)) return last
  if (hasOthers)
    throw new TopologyError(
      `'${topology.applicationId}' has running instances, whose windows a run with untilEnd would close. Stop them first, or choose another application id. ${crashHint}`,
    )
  if (last !== undefined) await checkClosed(starter, last)
  const id = cluster.random.bytes(5).readUIntBE(0, 5)
  await runs.replaceBy({ id, inputs, isFinished: false, hasClosed: false })
  const first = await runs.read()
  if (first === undefined)
    throw new TopologyError(
      `an instance of '${topology.applicationId}' without untilEnd has just started; stop it first`,
    )
  return first
}

/** Checks the start of an instance without `untilEnd`. Call it if the application has stored a run. */
export async function admitLive(starter: Starter): Promise<void> {
  const { applicationId } = starter.topology
  const runs = new StoredRuns(starter.cluster, applicationId)
  const hasOthers = await hasOtherInstances(starter)
  const last = await runs.read()
  if (last === undefined) return
  if (hasOthers && !last.isFinished)
    throw new TopologyError(
      `'${applicationId}' is running to the end of its input. Wait for that, or start this instance with untilEnd too. ${crashHint}`,
    )
  await checkClosed(starter, last)
  await runs.replaceBy(null)
}

async function hasOtherInstances({ cluster, topology, options, memberId }: Starter): Promise<boolean> {
  const [group] = await new Admin(cluster).describeConsumerGroups([topology.applicationId])
  return group!.members.some(
    member => member.memberId !== memberId && member.instanceId !== options.instanceId,
  )
}

function continues(last: StoredRun, inputs: readonly InputRange[], { nodes }: Topology): boolean {
  const isNamed = (topic: string) =>
    nodes.some(({ source }) => !source?.pattern && source?.topics.includes(topic))
  return inputs.every(({ topic, topicId, ends }) => {
    const stored = last.inputs.find(input => input.topic === topic)
    // A topic that has come to match a pattern since the run began lies beyond its end.
    if (stored === undefined) return !last.isFinished && !isNamed(topic)
    return stored.topicId === topicId && (!last.isFinished || isDeepStrictEqual(stored.ends, ends))
  })
}

async function checkClosed({ cluster, topology, refuse }: Starter, last: StoredRun): Promise<void> {
  const { applicationId } = topology
  const committed = await new Admin(cluster).listConsumerGroupOffsets(applicationId, undefined, {
    requireStable: true,
  })
  if (!last.hasClosed && !hasClosedIn(last.id, committed)) return
  const finish = last.isFinished ? '' : ' That run is unfinished; start with untilEnd to finish it.'
  refuse(
    'closed-windows',
    `a run of '${applicationId}' with untilEnd has closed its last windows and joins, so further records for them would be dropped as late.${finish} To count all input again, reset the application with ${resetTool}`,
  )
}

/** Returns the unprocessed offsets of the input topics. They include open transactions, for which a run waits. */
async function rangesOf({ cluster, topology }: Starter): Promise<InputRange[]> {
  const { applicationId, subTopologies } = topology
  const names = subTopologies
    .flatMap(({ sources }) => sources)
    .flatMap(({ source }) => (source!.internal ? [] : source!.topics))
  const topics = names.length === 0 ? [] : await cluster.refresh(names)
  const all = partitionsOf(topics)
  const earliest = byPartition(await offsetsOf(cluster, all, 'earliest'))
  const committed = byPartition(await new Admin(cluster).listConsumerGroupOffsets(applicationId, all))
  const ends = byPartition((await confirmedEnds(cluster, applicationId, all)).ends)
  return topics.map(({ name: topic, topicId, partitions }) => {
    const keys = partitions.map((_, partition) => partitionKey({ topic, partition }))
    const startOf = (key: string) =>
      Math.min(ends.get(key)!, Math.max(earliest.get(key)!, committed.get(key) ?? 0))
    return { topic, topicId, starts: keys.map(startOf), ends: keys.map(key => ends.get(key)!) }
  })
}

function byPartition(offsets: readonly PartitionOffset[]): Map<string, number> {
  return new Map(offsets.map(entry => [partitionKey(entry), entry.offset]))
}
