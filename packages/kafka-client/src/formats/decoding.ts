import { asError, isRetriable, KafkaError, NonRetriableError } from '../common/errors.ts'
import type { ReceivedRecord } from '../common/records.ts'
import { onBehalfOf } from './callers.ts'
import type { Format } from './formats.ts'

type ReadFormat<T> = Pick<Format<T>, 'name' | 'deserialize' | 'prepareDeserialize'>

/** A topic whose keys and values are read as these types. */
export interface ReadableTopic<K, V> {
  readonly name: string
  readonly key: ReadFormat<K>
  readonly value: ReadFormat<V>
  readonly startAt?: 'earliest' | 'latest' | undefined
}

/** The options of a consumer or queue whose topics were declared with `topic()`. */
export type WithTopics<Options, K, V> = Omit<Options, 'topics'> & { topics: readonly ReadableTopic<K, V>[] }

export function isTypedTopic(topic: unknown): topic is ReadableTopic<unknown, unknown> {
  const { name, key, value } = Object(topic) as Partial<ReadableTopic<unknown, unknown>>
  return (
    typeof name === 'string' &&
    typeof key?.deserialize === 'function' &&
    typeof value?.deserialize === 'function'
  )
}

/**
 * Decoding has failed through no fault of the record: the registry is unavailable or, if the error is not
 * retriable, the program's own schema is unusable.
 */
export class DecoderError extends KafkaError {}

/**
 * Decodes the records of typed topics. Throws a NonRetriableError if the record is at fault, and otherwise a
 * DecoderError.
 */
export class Decoder {
  readonly #topics: ReadonlyMap<string, ReadableTopic<unknown, unknown>>

  private constructor(topics: readonly ReadableTopic<unknown, unknown>[]) {
    this.#topics = new Map(topics.map(topic => [topic.name, topic]))
  }

  /** Returns null if the topics are only names or patterns. */
  static of(topics: readonly unknown[]): Decoder | null {
    const typed = topics.filter(isTypedTopic)
    return typed.length === 0 ? null : new Decoder(typed)
  }

  startOf(topic: string): 'earliest' | 'latest' | undefined {
    return this.#topics.get(topic)?.startAt
  }

  /**
   * Loads the schemas that are needed to decode these records. Returns null if all schemas are already
   * cached. `closing` cancels the requests.
   */
  prepare(records: readonly ReceivedRecord[], closing: AbortSignal): Promise<unknown> | null {
    return onBehalfOf(closing, () => this.#prepare(records))
  }

  #prepare(records: readonly ReceivedRecord[]): Promise<unknown> | null {
    let loading: Promise<void>[] | null = null
    for (const { topic, key, value } of records) {
      const formats = this.#topics.get(topic)!
      const forKey = key === null ? undefined : formats.key.prepareDeserialize?.(key, 0, key.length)
      const forValue = value === null ? undefined : formats.value.prepareDeserialize?.(value, 0, value.length)
      if (forKey === undefined && forValue === undefined) continue
      loading ??= []
      if (forKey !== undefined) loading.push(forKey.catch(error => refuse('key', formats.key, error)))
      if (forValue !== undefined) loading.push(forValue.catch(error => refuse('value', formats.value, error)))
    }
    return loading && Promise.all(loading)
  }

  /** Call `prepare` first. */
  decode(record: ReceivedRecord): ReceivedRecord<unknown, unknown> {
    const { topic, partition, offset, timestampMs, timestampType, headers } = record
    const formats = this.#topics.get(topic)!
    const key = decodePart('key', formats.key, record.key)
    const value = decodePart('value', formats.value, record.value)
    return { topic, partition, offset, timestampMs, timestampType, key, value, headers }
  }

  /** Decodes records up to the first that fails, and returns that one's error. */
  async decodeAll(
    records: readonly ReceivedRecord[],
    closing: AbortSignal,
  ): Promise<{ decoded: ReceivedRecord<unknown, unknown>[]; error: Error | null }> {
    const decoded: ReceivedRecord<unknown, unknown>[] = []
    try {
      for (const record of records) {
        const loading = this.prepare([record], closing)
        if (loading !== null) await loading
        decoded.push(this.decode(record))
      }
      return { decoded, error: null }
    } catch (error) {
      return { decoded, error: error as Error }
    }
  }
}

function decodePart(part: string, format: ReadFormat<unknown>, bytes: Buffer | null): unknown {
  try {
    return bytes === null ? null : format.deserialize(bytes, 0, bytes.length)
  } catch (error) {
    return refuse(part, format, error)
  }
}

function refuse(part: string, { name }: ReadFormat<unknown>, error: unknown): never {
  if (error instanceof DecoderError) throw error
  if (isRetriable(error)) throw new DecoderError(asError(error).message, { isRetriable: true, cause: error })
  throw new NonRetriableError(`the ${part} cannot be decoded as ${name}: ${asError(error).message}`, {
    cause: error,
  })
}
