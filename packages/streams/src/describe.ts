import type { Node } from './step.ts'
import type { Topology } from './topology.ts'

export interface DescribedStep {
  readonly name: string
  readonly type: string
  readonly reads: readonly string[]
  readonly writes: readonly string[]
  readonly stores: readonly string[]
  /** Names of the steps that receive the results of this one. */
  readonly to: readonly string[]
}

export interface DescribedTopology {
  readonly application: string
  readonly subTopologies: readonly {
    readonly id: number | 'global'
    readonly steps: readonly DescribedStep[]
  }[]
}

/**
 * Converts a topology to plain data, which `asText` and `asMermaid` can format.
 *
 * @example const { subTopologies } = describe(shop.topology)
 */
export function describe(topology: Topology): DescribedTopology {
  const describeAll = (nodes: readonly Node[]) => nodes.map(node => describeStep(node, topology.nodes))
  const { globalNodes, subTopologies, applicationId } = topology
  return {
    application: applicationId,
    subTopologies: [
      ...(globalNodes.length === 0 ? [] : [{ id: 'global' as const, steps: describeAll(globalNodes) }]),
      ...subTopologies.map(({ id, nodes }) => ({ id, steps: describeAll(nodes) })),
    ],
  }
}

function describeStep(node: Node, all: readonly Node[]): DescribedStep {
  return {
    name: node.name,
    type: node.operator.type,
    reads: node.source?.pattern ? [`${node.source.pattern}`] : (node.source?.topics ?? []),
    writes: node.sink === null ? [] : [node.sink.topic ?? 'a topic chosen per record'],
    stores: (node.operator.stores ?? []).map(({ name }) => name),
    to: all.filter(({ inputs }) => inputs.includes(node)).map(({ name }) => name),
  }
}

/**
 * Formats a topology as text, one line per step.
 *
 * @example console.log(asText(describe(shop.topology)))
 */
export function asText({ application, subTopologies }: DescribedTopology): string {
  const lines = [application]
  for (const { id, steps } of subTopologies) {
    lines.push(`  sub-topology ${id}`)
    for (const { name, type, reads, writes, stores, to } of steps) {
      const facts = [
        ...reads.map(topic => `reads ${topic}`),
        ...stores.map(store => `keeps ${store}`),
        ...writes.map(topic => `writes ${topic}`),
        ...(to.length === 0 ? [] : [`→ ${to.join(', ')}`]),
      ]
      lines.push(
        `    ${name}${name.startsWith(type.replaceAll(' ', '-')) ? '' : ` (${type})`} ${facts.join('; ')}`,
      )
    }
  }
  return `${lines.join('\n')}\n`
}

/**
 * Formats a topology as a Mermaid flowchart, which GitHub and many editors draw.
 *
 * @example console.log(asMermaid(describe(shop.topology)))
 */
export function asMermaid({ subTopologies }: DescribedTopology): string {
  const lines = ['flowchart TD']
  const idOf = (kind: string, name: string) => `${kind}_${name.replace(/\W/g, '_')}`
  const topics = new Set<string>()
  for (const { id, steps } of subTopologies) {
    lines.push(`  subgraph sub_${id}["sub-topology ${id}"]`)
    for (const { name, stores } of steps)
      lines.push(`    ${idOf('step', name)}["${name}${stores.map(store => `<br/>⛁ ${store}`).join('')}"]`)
    lines.push('  end')
  }
  for (const { name, reads, writes, to } of subTopologies.flatMap(({ steps }) => steps)) {
    for (const topic of [...reads, ...writes]) topics.add(topic)
    for (const topic of reads) lines.push(`  ${idOf('topic', topic)} --> ${idOf('step', name)}`)
    for (const next of to) lines.push(`  ${idOf('step', name)} --> ${idOf('step', next)}`)
    for (const topic of writes) lines.push(`  ${idOf('step', name)} --> ${idOf('topic', topic)}`)
  }
  for (const topic of topics) lines.push(`  ${idOf('topic', topic)}[/"${topic}"/]`)
  return `${lines.join('\n')}\n`
}
