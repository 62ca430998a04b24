import type { Cluster } from '@vivarium/kafka-client'
import { onBehalfOf, type RecordCursor } from '@vivarium/kafka-client/internal'
import { sleep } from '@vivarium/platform'
import type { Format, WriteFormat } from '../formats.ts'
import { isRecoverable } from './record-errors.ts'

const retryMs = 1_000

type Loading = Promise<unknown> | undefined

/** Loads what a record needs to be read. Returns undefined if nothing is missing. */
export type PrepareRecord = (record: RecordCursor) => Loading

/**
 * Loads the schemas of formats before a task uses them. Tasks are synchronous, so a format would otherwise block the
 * whole process while it waits for its registry.
 *
 * The promises resolve when the schemas are there, or never will be: the format then throws when the task uses it, so
 * that the error has its record. An outage of the registry is waited out.
 */
export class SchemaLoader {
  readonly #cluster: Cluster
  readonly #written: readonly WriteFormat<unknown>[]
  readonly #onRetry: (error: Error) => void
  readonly #wake: () => void

  /** `written` are the formats of all outputs, stores and repartition topics. */
  constructor(
    cluster: Cluster,
    written: Iterable<WriteFormat<unknown>>,
    onRetry: (error: Error) => void,
    wake: () => void,
  ) {
    this.#cluster = cluster
    this.#written = [...written].filter(format => format.prepareSerialize !== undefined)
    this.#onRetry = onRetry
    this.#wake = wake
  }

  forWriting(): Loading {
    if (this.#written.length === 0) return undefined
    return Promise.all(this.#written.map(format => this.#load(() => format.prepareSerialize!())))
  }

  /** Returns null for a topic whose formats need no schemas. */
  forReading({ key, value }: Record<'key' | 'value', Format<unknown>>): PrepareRecord | null {
    if (key.prepareDeserialize === undefined && value.prepareDeserialize === undefined) return null
    return ({ buffer, keyStart, keyEnd, valueStart, valueEnd }) => {
      const forKey =
        keyStart < 0 ? undefined : this.#load(() => key.prepareDeserialize?.(buffer, keyStart, keyEnd))
      const forValue =
        valueStart < 0
          ? undefined
          : this.#load(() => value.prepareDeserialize?.(buffer, valueStart, valueEnd))
      if (forKey === undefined && forValue === undefined) return undefined
      const loading = Promise.all([forKey, forValue])
      void loading.then(this.#wake)
      return loading
    }
  }

  #load(prepare: () => Promise<void> | undefined): Loading {
    const { clock, closing } = this.#cluster
    return onBehalfOf(closing, prepare)?.catch(async (error: Error) => {
      if (!isRecoverable(error) || closing.aborted) return
      this.#onRetry(error)
      await sleep(clock, retryMs, closing)
      if (!closing.aborted) await this.#load(prepare)
    })
  }
}
