import type { FlowEdge, FlowNode, FlowQuery } from '../../api/flow.ts'

// Turns writes and reads into a graph that is small enough to be read. Pure.

const maxTopics = 20
/** The maximum number of producers, and of groups, that are drawn for each topic. */
const maxNeighbours = 6

/** A producer on one host that writes to a topic. */
export interface Write {
  topic: string
  /** Client id or transactional id. */
  name: string
  /** The group of the application that this producer belongs to. */
  group: string | null
  host: string | null
  recordsPerSecond: number | null
  idleMs: number
}

export interface Read {
  topic: string
  group: string
  recordsPerSecond: number | null
}

/**
 * Returns the consumer group of the stream application to which a producer belongs, or null. The group id is
 * the application id. `@vivarium/streams` uses the application id as its client id. In Kafka Streams, client
 * ids and transactional ids start with the application id, followed by a UUID.
 */
export function groupOf(producer: string, groups: ReadonlySet<string>): string | null {
  const application = groups.has(producer)
    ? producer
    : /^(.+)-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/.exec(producer)?.[1]
  return application !== undefined && groups.has(application) ? application : null
}

/** Whether a stream application uses the topic only between its own steps. */
export function isInsideApplication(topic: string, groups: ReadonlySet<string>): boolean {
  if (!/-(changelog|repartition)$/.test(topic)) return false
  return [...topic.matchAll(/-/g)].some(({ index }) => groups.has(topic.slice(0, index)))
}

/**
 * Returns the topics to draw, busiest first, and the total number of matching topics. Without a query, only
 * topics that are in use match.
 */
export function chooseTopics(
  rates: ReadonlyMap<string, number | null>,
  writes: readonly Write[],
  reads: readonly Read[],
  { search, topic }: Pick<FlowQuery, 'search' | 'topic'>,
): { topics: string[]; found: number } {
  const wanted = search.trim().toLowerCase()
  const matches = (name: string) => name.toLowerCase().includes(wanted)
  const found =
    topic !== ''
      ? connectedTo(topic, writes, reads)
      : new Set([
          ...writes.filter(({ name }) => matches(name)).map(write => write.topic),
          ...reads.filter(({ group }) => matches(group)).map(read => read.topic),
          ...[...rates]
            .filter(([name, rate]) => (wanted === '' ? (rate ?? 0) > 0 : matches(name)))
            .map(([name]) => name),
        ])
  const rank = (name: string) => (name === topic ? Number.MAX_VALUE : (rates.get(name) ?? 0))
  const sorted = [...found]
    .filter(name => rates.has(name))
    .sort((a, b) => rank(b) - rank(a) || (a < b ? -1 : 1))
  return { topics: sorted.slice(0, maxTopics), found: sorted.length }
}

/** Returns a topic, together with all topics that are upstream or downstream of it through applications. */
function connectedTo(topic: string, writes: readonly Write[], reads: readonly Read[]): Set<string> {
  type Link = Pick<Write, 'topic' | 'group'>
  const walk = (from: readonly Link[], to: readonly Link[]) => {
    const [groupsOf, topicsOf] = [Map.groupBy(from, link => link.topic), Map.groupBy(to, link => link.group)]
    const reached = new Set([topic])
    for (const name of reached)
      for (const { group } of groupsOf.get(name) ?? []) {
        if (group !== null) for (const link of topicsOf.get(group) ?? []) reached.add(link.topic)
        topicsOf.delete(group)
      }
    return reached
  }
  return walk(reads, writes).union(walk(writes, reads))
}

/** `rates` has the chosen topics. The producers with one name, or of one application, become one node. */
export function graphOf(
  rates: ReadonlyMap<string, number | null>,
  writes: readonly Write[],
  reads: readonly (Read & { lag: number | null; isPartial?: true })[],
): { nodes: FlowNode[]; edges: FlowEdge[] } {
  const applications = new Set(writes.map(({ group }) => group))
  const nodes = new Map<string, FlowNode>()
  const edges: FlowEdge[] = []
  const addGroup = (name: string) => {
    const id = `group ${name}`
    nodes.set(id, { id, kind: applications.has(name) ? 'application' : 'group', name })
    return id
  }
  const byProducer = Map.groupBy(writes, ({ name }) => name)
  const addProducer = (name: string) => {
    const id = `producer ${name}`
    const hosts = new Set(byProducer.get(name)!.flatMap(({ host }) => host ?? [])).size
    nodes.set(id, { id, kind: 'producer', name, ...(hosts > 0 && { hosts }) })
    return id
  }
  for (const [topic, recordsPerSecond] of rates) {
    const id = `topic ${topic}`
    const writers = mergeWrites(writes.filter(write => write.topic === topic))
    const readers = reads
      .filter(read => read.topic === topic)
      .sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0) || (a.group < b.group ? -1 : 1))
    const omitted = Math.max(0, writers.length - maxNeighbours) + Math.max(0, readers.length - maxNeighbours)
    nodes.set(id, { id, kind: 'topic', name: topic, recordsPerSecond, omitted })
    for (const { name, group, recordsPerSecond: rate, idleMs } of writers.slice(0, maxNeighbours))
      edges.push({
        from: group === null ? addProducer(name) : addGroup(group),
        to: id,
        recordsPerSecond: rate,
        idleMs,
      })
    for (const { group, recordsPerSecond: rate, lag, isPartial } of readers.slice(0, maxNeighbours))
      edges.push({
        from: id,
        to: addGroup(group),
        recordsPerSecond: rate,
        lag,
        ...(isPartial && { isPartial }),
      })
  }
  return { nodes: [...nodes.values()], edges }
}

/** One write for each producer or application, the busiest first. */
function mergeWrites(writes: readonly Write[]): Write[] {
  const byWriter = Map.groupBy(writes, ({ name, group }) =>
    group === null ? `producer ${name}` : `group ${group}`,
  )
  return Array.from(byWriter.values(), alike => {
    const rates = alike.flatMap(({ recordsPerSecond }) => recordsPerSecond ?? [])
    return {
      ...alike[0]!,
      recordsPerSecond: rates.length < alike.length ? null : rates.reduce((a, b) => a + b),
      idleMs: Math.min(...alike.map(({ idleMs }) => idleMs)),
    }
  }).sort((a, b) => (b.recordsPerSecond ?? 0) - (a.recordsPerSecond ?? 0) || a.idleMs - b.idleMs)
}
