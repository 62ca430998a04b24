import { writingUnchecked } from '@vivarium/kafka-client/internal'
import type { Format, Topic } from '../formats.ts'
import { json, text } from '../formats.ts'
import { InternalFormats } from '../serdes/internal-formats.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Node, Operator, SourceTopics } from '../step.ts'
import type { Grouped } from './grouped.ts'
import type { Stream } from './stream.ts'
import type { Table } from './table.ts'

const maxNameLength = 200

/**
 * Constructors of the classes that a step may return. The classes return one another, so they are injected
 * here to avoid an import cycle.
 */
export interface Constructors {
  stream<K, V>(flow: Flow): Stream<K, V>
  table<K, V, R extends null = null>(flow: Flow, store: StoreSpec): Table<K, V, R>
  grouped<K, V>(flow: Flow): Grouped<K, V>
}

/** Collects the steps of an application as they are described. */
export class Builder {
  readonly applicationId: string
  /** @internal */
  readonly create: Constructors
  /** @internal */
  readonly formats = new InternalFormats()
  readonly nodes: Node[] = []
  /** @internal The warnings that an instance gives once at its start. */
  readonly notices = new Set<string>()
  /** Stores that several processors may use. */
  readonly sharedStores = new Set<StoreSpec>()
  readonly #names = new Set<string>()

  /** @internal */
  constructor(applicationId: string, create: Constructors) {
    checkName(applicationId)
    this.applicationId = applicationId
    this.create = create
  }

  add(
    operator: Operator,
    inputs: readonly Node[],
    options: { name?: string; source?: SourceTopics; sink?: string | null } = {},
  ): Node {
    for (const input of inputs)
      if (this.nodes[input.id] !== input)
        throw new TypeError(`'${input.name}' belongs to a different application than '${this.applicationId}'`)
    const node: Node = {
      id: this.nodes.length,
      name: options.name ?? `${operator.type.replaceAll(' ', '-')}-${this.nodes.length}`,
      inputs,
      operator,
      source: options.source ?? null,
      sink: options.sink === undefined ? null : { topic: options.sink },
      sendsOld: false,
    }
    this.nodes.push(node)
    return node
  }

  /**
   * Reserves a step name. Stores and internal topics are named after their step and outlive the process, so
   * the user must give each step a unique name.
   */
  claim(name: string): string {
    checkName(name)
    if (this.#names.has(name))
      throw new TypeError(`two steps are named '${name}' and would share their state; rename one`)
    this.#names.add(name)
    return name
  }

  /** Creates a store with its own changelog, under the name that Kafka Streams would give it. */
  store(
    name: string,
    kind: StoreSpec['kind'],
    key: Format<unknown>,
    value: Format<unknown>,
    more: Partial<StoreSpec> = {},
  ): StoreSpec {
    return {
      name,
      kind,
      key: this.formats.forKeys(key, name),
      value: this.formats.forValues(value, name),
      retentionMs: Number.POSITIVE_INFINITY,
      changelog: `${this.applicationId}-${name}-changelog`,
      isSourceTopic: false,
      ...more,
    }
  }

  internalTopic(name: string, suffix = 'repartition'): string {
    return `${this.applicationId}-${name}-${suffix}`
  }
}

/**
 * A stream's or table's node in the topology, with the formats of its keys and values where they are known.
 */
export interface Flow {
  readonly builder: Builder
  readonly node: Node
  /** null after a step that changed the keys or values. */
  readonly key: Format<unknown> | null
  readonly value: Format<unknown> | null
  /**
   * Whether records of one key may be in different partitions, so that a stateful step needs a repartition.
   */
  readonly isScattered: boolean
}

export const plainJson = json<unknown>()

/** Keys of unknown format must be strings; others are rejected when they are written. */
export const plainText = text as Format<unknown>

/** The format in which `step` keeps the values of a flow. Values of unknown format are kept as JSON. */
export function valueFormat({ builder, value }: Flow, step: string): Format<unknown> {
  return builder.formats.forValues(value ?? plainJson, step)
}

/**
 * Returns the formats that an application uses for a source topic's keys and values: to read the topic, and
 * to write the same data to stores and repartition topics.
 */
export function sourceFormats<K, V>(
  { key, value }: Pick<Topic<K, V>, 'key' | 'value'>,
  applicationId: string,
): { key: Format<unknown>; value: Format<unknown> } {
  const forState = <T>(format: Format<T>) =>
    writingUnchecked((format.forState?.(applicationId) ?? format) as Format<unknown>)
  return { key: forState(key), value: forState(value) }
}

/** Throws unless `name` is valid as part of a topic name. */
function checkName(name: string): void {
  if (!/^[\w.-]+$/.test(name) || name.length > maxNameLength)
    throw new TypeError(`'${name}' cannot be part of a topic name: use letters, digits, '.', '_' and '-'`)
}

/** Makes a table send old values downstream. A table without a store gets them from its parent tables. */
export function enableSendingOldValues(node: Node): void {
  if (node.sendsOld) return
  node.sendsOld = true
  if (node.operator.stores === undefined) for (const input of node.inputs) enableSendingOldValues(input)
}
