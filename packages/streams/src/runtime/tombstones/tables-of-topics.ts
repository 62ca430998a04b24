import type { StoreSpec } from '../../state/store-spec.ts'
import type { Node, SourceTopics } from '../../step.ts'

/** A table whose rows are the records of one of the user's topics. */
export interface TableOfTopic {
  readonly step: Node
  readonly spec: StoreSpec
  readonly topic: string
  readonly source: SourceTopics
}

export function tablesOfTopics(nodes: readonly Node[]): TableOfTopic[] {
  return nodes.flatMap(step => {
    const source = step.inputs[0]?.source
    const isTable = step.operator.type === 'table' || step.operator.type === 'toTable'
    if (
      !isTable ||
      !source ||
      source.internal ||
      source.isGlobal ||
      source.pattern ||
      source.topics.length > 1
    )
      return []
    return { step, spec: step.operator.stores![0]!, topic: source.topics[0]!, source }
  })
}
