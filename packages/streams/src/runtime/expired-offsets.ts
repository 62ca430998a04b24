/**
 * Keeps an application from adding records to its state a second time.
 *
 * Brokers delete the offsets of a group that has been empty for a week, but keep its changelogs. They also delete the
 * offsets of a deleted topic, and a topic that was created again must be read from its beginning. To tell the two
 * apart, the application notes the id of each input topic once it has committed an offset for it (`deployment.ts`).
 *
 * | topic without offsets            | verdict                                                      |
 * |----------------------------------|--------------------------------------------------------------|
 * | noted with its current id        | expired                                                      |
 * | noted with another id            | new                                                          |
 * | not noted, as by older releases  | expired if the group has no offsets at all, and new otherwise |
 *
 * A first start never looks like this, because no committed changelog record precedes its task's first offsets.
 */
import { Admin, type Cluster, readTopics } from '@vivarium/kafka-client'
import { offsetsOf, partitionsOf } from '@vivarium/kafka-client/internal'
import { formatAddress } from '@vivarium/platform'
import type { Node } from '../step.ts'
import { withUpstream } from '../time/domains.ts'
import { isInternalTopic, type Topology } from '../topology.ts'
import { TopologyError } from './partitions.ts'

export const resetTool = 'kafka-streams-application-reset.sh'

/**
 * Throws a TopologyError if the state contains records whose offsets have expired. `readNotedIds` returns the noted
 * ids by topic.
 */
export async function checkOffsets(
  cluster: Cluster,
  topology: Topology,
  readNotedIds: () => Promise<ReadonlyMap<string, string>>,
): Promise<void> {
  const committedTopics = async (requireStable: boolean) => {
    const admin = new Admin(cluster)
    const offsets = await admin.listConsumerGroupOffsets(topology.applicationId, undefined, { requireStable })
    return new Set(offsets.map(({ topic }) => topic))
  }
  const steps = topology.nodes.filter(node => changelogsOf([node]).length > 0)
  if (steps.length === 0) return
  const inputsOf = (step: Node) => topicsOf([...withUpstream([step], topology.nodes)])
  const seen = await committedTopics(false)
  const unseen = new Set(steps.flatMap(inputsOf)).difference(seen)
  if (unseen.size === 0) return

  const noted = await readNotedIds()
  const known = (await cluster.topics([...unseen])).filter(({ name, topicId }) =>
    noted.has(name) ? noted.get(name) === topicId : seen.size === 0,
  )
  const hasStateFrom = (names: ReadonlySet<string>) =>
    hasRecords(cluster, changelogsOf(steps.filter(step => inputsOf(step).some(name => names.has(name)))))
  // The state comes first, so that a first start does not depend on the leaders of all input partitions.
  if (!(await hasStateFrom(new Set(known.map(({ name }) => name))))) return
  const ends = await offsetsOf(cluster, partitionsOf(known), 'latest')
  const suspects = new Set(ends.flatMap(({ topic, offset }) => (offset > 0 ? topic : [])))
  if (!(await hasStateFrom(suspects))) return

  // Another instance may have written that state just now, during the application's first start.
  const committed = await committedTopics(true)
  if (suspects.values().every(name => committed.has(name) || (!noted.has(name) && committed.size > 0))) return
  const inputs = topicsOf(topology.subTopologies.flatMap(({ sources }) => sources))
  const lacking = inputs.filter(name => !committed.has(name))
  throw new TopologyError(refusal(cluster, topology, lacking))
}

export function topicsOf(nodes: readonly Node[]): string[] {
  return nodes.flatMap(({ source }) => source?.topics ?? [])
}

export function changelogsOf(steps: readonly Node[]): string[] {
  const stores = steps.flatMap(({ operator }) => operator.stores ?? [])
  // A table that reads its topic again ends up with the same rows.
  return [...new Set(stores.flatMap(spec => ((spec.source ?? spec).isSourceTopic ? [] : spec.changelog)))]
}

export async function hasRecords(cluster: Cluster, topics: readonly string[]): Promise<boolean> {
  for (const topic of topics)
    for await (const records of readTopics(cluster, [{ topic }], { untilEnd: true, isReadCommitted: true }))
      if (records.length > 0) return true
  return false
}

/** Returns the beginning of the command that sets an application's offsets. */
export function offsetsCommand({ brokers }: Cluster, applicationId: string): string {
  const [broker] = brokers.values()
  return `kafka-consumer-groups.sh --bootstrap-server ${formatAddress(broker!)} --group ${applicationId} --reset-offsets --execute`
}

function refusal(cluster: Cluster, topology: Topology, topics: readonly string[]): string {
  const { applicationId } = topology
  const commandFor = (names: readonly string[], target: string) =>
    names.length === 0
      ? []
      : `\`${offsetsCommand(cluster, applicationId)} --topic ${names.join(' --topic ')} ${target}\``
  const internal = topics.filter(name => isInternalTopic(topology, name))
  const external = topics.filter(name => !internal.includes(name))
  const commands = [
    commandFor(external, '--to-datetime TIME_OF_THE_STOP'),
    commandFor(internal, '--to-latest'),
  ]
  return `'${applicationId}' has state but no committed offsets, which expire after a long stop (offsets.retention.minutes), so it would count records twice. To keep the state, set the offsets to where it stopped, with ${commands.flat().join(' and ')}. To drop the state and reprocess the input, reset the application with ${resetTool}`
}
