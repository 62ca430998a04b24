import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Node } from '../../step.ts'

/** Groups the steps that may have an ending. Each comes in a later stage than those that feed it. */
export function stagesOf(nodes: readonly Node[]): Node[][] {
  const mayEnd = ({ operator }: Node) => operator.time === 'delays' || operator.type === 'process'
  const feedersOf = ({ source, inputs }: Node) =>
    source?.internal ? nodes.filter(({ sink }) => sink?.topic === source.topics[0]) : inputs
  const known = new Map<Node, number>()
  const stageOf = (node: Node): number =>
    getOrInsert(known, node, () =>
      Math.max(0, ...feedersOf(node).map(feeder => stageOf(feeder) + Number(mayEnd(feeder)))),
    )
  const stages: Node[][] = []
  for (const step of nodes.filter(mayEnd)) stages[stageOf(step)] = [...(stages[stageOf(step)] ?? []), step]
  return stages
}
