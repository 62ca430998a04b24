import type { Format, Topic } from '../formats.ts'
import { json, text } from '../formats.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Node, Operator, SourceTopics } from '../topology.ts'
import type { Grouped } from './grouped.ts'
import type { Stream } from './stream.ts'
import type { Table } from './table.ts'

const maxNameLength = 200

/** Constructors of the classes that a step may return. They return each other, and get them here so that their imports form no cycle. */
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
  readonly nodes: Node[] = []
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
        throw new TypeError(`'${input.name}' belongs to another application than '${this.applicationId}'`)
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
   * Reserves a name. State and topics outlive the program under their names, so the user must choose each name, and use it only
   * once.
   */
  claim(name: string): string {
    checkName(name)
    if (this.#names.has(name))
      throw new TypeError(`two steps are called '${name}'; their state would be mixed up`)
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
      key,
      value,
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

/** A stream's or table's place in the topology, with the formats of its keys and values, as far as they are known. */
export interface Flow {
  readonly builder: Builder
  readonly node: Node
  /** null after a step that changed the keys or values. */
  readonly key: Format<unknown> | null
  readonly value: Format<unknown> | null
  /** Whether records of one key may be in different partitions. */
  readonly isScattered: boolean
}

const plainJson = json<unknown>()

/** Keys of unknown format must be strings; others are refused when they are written. */
export const plainText = text as Format<unknown>

/** Values of unknown format are kept as JSON. */
export function valueFormat({ value }: Flow): Format<unknown> {
  return value ?? plainJson
}

/** The formats in which an application reads a topic, and in which it stores and repartitions what it has read. */
export function sourceFormats<K, V>(
  { key, value }: Pick<Topic<K, V>, 'key' | 'value'>,
  applicationId: string,
): { key: Format<unknown>; value: Format<unknown> } {
  const forState = <T>(format: Format<T>) => (format.forState?.(applicationId) ?? format) as Format<unknown>
  return { key: forState(key), value: forState(value) }
}

/** Throws unless a topic's name may contain `name`. */
function checkName(name: string): void {
  if (!/^[\w.-]+$/.test(name) || name.length > maxNameLength)
    throw new TypeError(`'${name}' cannot be part of a topic's name: use letters, digits, '.', '_' and '-'`)
}

/** Makes a table pass on replaced values. A table without state gets them from its input tables. */
export function askForOld(node: Node): void {
  if (node.sendsOld) return
  node.sendsOld = true
  if (node.operator.stores === undefined) for (const input of node.inputs) askForOld(input)
}
