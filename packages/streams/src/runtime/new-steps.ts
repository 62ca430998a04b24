import { Admin, type Cluster } from '@vivarium/kafka-client'
import { availableOffsets, partitionKey } from '@vivarium/kafka-client/internal'
import type { Node } from '../step.ts'
import { withUpstream } from '../time/domains.ts'
import type { Topology } from '../topology.ts'
import { resetTool, topicsOf } from './expired-offsets.ts'

/**
 * Returns a warning for each step that has no changelog yet, although the application has already read some of its
 * input. `existing` has the names of all topics.
 */
export async function newStepWarnings(
  cluster: Cluster,
  { applicationId, nodes, repartitionTopics }: Topology,
  existing: { has(topic: string): boolean },
): Promise<string[]> {
  const isNew = ({ operator: { stores = [] } }: Node) => {
    // The table of a topic is filled from that topic.
    const own = stores.filter(spec => !spec.isAuxiliary && !(spec.source ?? spec).isSourceTopic)
    return own.length > 0 && own.every(({ changelog }) => !existing.has(changelog))
  }
  const steps = nodes.filter(isNew)
  if (steps.length === 0) return []
  const isInput = (topic: string) =>
    existing.has(topic) && repartitionTopics.every(({ name }) => name !== topic)
  const all = await new Admin(cluster).listConsumerGroupOffsets(applicationId)
  const committed = all.filter(({ topic, offset }) => offset > 0 && isInput(topic))
  const { offsets: starts } = await availableOffsets(cluster, committed, 'earliest')
  const startOf = new Map(starts.map(start => [partitionKey(start), start.offset]))
  const read = committed.filter(entry => entry.offset > (startOf.get(partitionKey(entry)) ?? 0))
  return steps.flatMap(step => {
    const upstream = [...withUpstream([step], nodes)]
    const feeds = (topic: string) =>
      topicsOf(upstream).includes(topic) ||
      upstream.some(({ source }) => source?.pattern && topic.search(source.pattern) >= 0)
    const topics = [...new Set(read.map(({ topic }) => topic))].filter(feeds)
    if (topics.length === 0) return []
    return `step '${step.name}' is new, and starts empty: it lacks the records of '${topics.join("', '")}' that the application has already read. To fill it, stop all instances, and run ${resetTool} with --application-id ${applicationId} --input-topics ${topicsOf(nodes).filter(isInput).join()}, after which all steps emit their results again`
  })
}
