import type { WriteFormat } from './formats.ts'
import { isInternalName } from './own-topics.ts'
import type { InternalFormats } from './serdes/internal-formats.ts'
import type { StoreSpec } from './state/store-spec.ts'
import type { Node } from './step.ts'
import { type TimeDomain, timeDomainsOf } from './time/domains.ts'

/** Steps that process the same partitions, and therefore run together: one task for each partition. */
export interface SubTopology {
  readonly id: number
  readonly nodes: readonly Node[]
  readonly sources: readonly Node[]
  readonly stores: readonly StoreSpec[]
}

/** The steps of an application and how they are connected. */
export class Topology {
  readonly applicationId: string
  readonly nodes: readonly Node[]
  readonly subTopologies: readonly SubTopology[]
  /** Global tables, which belong to no task. */
  readonly globalNodes: readonly Node[]
  /** @internal */
  readonly timeDomains: readonly TimeDomain[]
  /** @internal */
  readonly formats: Pick<InternalFormats, 'warn' | 'written'> | undefined
  /** @internal The warnings that an instance gives once at its start. */
  readonly notices: readonly string[]

  constructor(
    applicationId: string,
    nodes: readonly Node[],
    formats?: { warn(message: string): void; written: Set<WriteFormat<unknown>> },
    notices: readonly string[] = [],
  ) {
    this.formats = formats
    this.notices = notices
    this.applicationId = applicationId
    this.nodes = nodes
    this.globalNodes = nodes.filter(isGlobal)
    checkNames(nodes)
    this.subTopologies = split(nodes.filter(node => !isGlobal(node)))
    this.timeDomains = timeDomainsOf(nodes)
  }

  get stores(): readonly StoreSpec[] {
    return storesOf(this.nodes)
  }

  /** The internal topics that repartition records by key. */
  get repartitionTopics(): readonly { name: string; partitions: number | null }[] {
    return this.nodes.flatMap(({ source }) =>
      source?.internal ? [{ name: source.topics[0]!, partitions: source.internal.partitions }] : [],
    )
  }
}

/** Topics that match a pattern, without those that are read by name and the application's internal ones. */
export function matching(topology: Topology, pattern: RegExp, names: readonly string[]): string[] {
  const named = new Set(
    topology.nodes.flatMap(({ source }) => (source?.pattern ? [] : (source?.topics ?? []))),
  )
  const isInput = (name: string) => !named.has(name) && !isInternalTopic(topology, name)
  return names.filter(name => name.search(pattern) >= 0 && isInput(name)).sort()
}

export function isInternalTopic({ applicationId }: Topology, name: string): boolean {
  return isInternalName(applicationId, name)
}

function isGlobal({ source, inputs }: Node): boolean {
  return source === null ? inputs.length > 0 && inputs.every(isGlobal) : source.isGlobal
}

/** Returns each store once, even if several steps share it. */
function storesOf(nodes: readonly Node[]): StoreSpec[] {
  return [...new Set(nodes.flatMap(({ operator }) => operator.stores ?? []))]
}

/**
 * Rejects two different stores with the same name, and a topic that two sources read, because both would
 * cause wrong results.
 */
function checkNames(nodes: readonly Node[]): void {
  const owners = new Map<string, { spec: StoreSpec; node: Node }>()
  const readers = new Map<string, Node>()
  for (const node of nodes) {
    for (const spec of node.operator.stores ?? []) {
      const owner = owners.get(spec.name)
      if (owner === undefined) owners.set(spec.name, { spec, node })
      else if (owner.spec !== spec)
        throw new TypeError(
          `two steps are named '${spec.name}' (${owner.node.operator.type}, ${node.operator.type})`,
        )
    }
    for (const topic of node.source?.topics ?? []) {
      if (readers.has(topic))
        throw new TypeError(`topic '${topic}' is read twice; read it once and reuse the stream`)
      readers.set(topic, node)
    }
  }
}

/**
 * Splits the steps into sub-topologies. Two steps are in the same sub-topology if they share a store, or are
 * connected without a topic in between.
 */
function split(nodes: readonly Node[]): SubTopology[] {
  const groupOf = new Map<Node, Set<Node>>()
  const firstWith = new Map<StoreSpec, Node>()
  for (const node of nodes) {
    const group = new Set([node])
    const sharing = (node.operator.stores ?? []).flatMap(spec => firstWith.get(spec) ?? [])
    for (const spec of node.operator.stores ?? []) if (!firstWith.has(spec)) firstWith.set(spec, node)
    for (const connected of [...node.inputs, ...sharing]) {
      const other = groupOf.get(connected)
      // Global tables belong to no task.
      if (other === undefined || other === group) continue
      for (const member of other) group.add(member)
    }
    for (const member of group) groupOf.set(member, group)
  }
  return [...new Set(groupOf.values())].map((group, id) => {
    const ordered = [...group].sort((a, b) => a.id - b.id)
    return {
      id,
      nodes: ordered,
      sources: ordered.filter(({ source }) => source !== null),
      stores: storesOf(ordered),
    }
  })
}
