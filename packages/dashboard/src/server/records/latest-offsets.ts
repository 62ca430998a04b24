import { hash } from 'node:crypto'
import { RequestError } from '../http.ts'
import type { Metadata } from './record.ts'

/** Bounds the index to about 200 MB. */
const defaultMaxKeys = 1_000_000
/** Longer keys are represented by their hash. */
const maxKeyBytes = 40

/** Remembers where the latest record of each key is, as the log cleaner does. */
export class LatestOffsets {
  readonly #topics = new Map<string, Map<string, Pick<Metadata, 'partition' | 'offset' | 'ts'>>>()
  readonly #maxKeys: number
  #keys = 0

  /** `maxKeys` counts the keys of all topics together. */
  constructor(maxKeys: number = defaultMaxKeys) {
    this.#maxKeys = maxKeys
  }

  /**
   * The records of each partition must be added in offset order. If a key occurs in several partitions, the
   * record with the latest timestamp counts as the key's latest record.
   */
  add(key: Buffer, { topic, partition, offset, ts }: Metadata): void {
    if (!this.#topics.has(topic)) this.#topics.set(topic, new Map())
    const byKey = this.#topics.get(topic)!
    const id = idOf(key)
    const known = byKey.get(id)
    if (known === undefined && ++this.#keys > this.#maxKeys) {
      const fix = 'Choose a partition, a time range or fewer topics'
      throw new RequestError(400, `There are more than ${this.#maxKeys.toLocaleString('en')} keys. ${fix}`)
    }
    if (
      known === undefined ||
      known.partition === partition ||
      (ts - known.ts || partition - known.partition) > 0
    )
      byKey.set(id, { partition, offset, ts })
  }

  has(key: Buffer, { topic, partition, offset }: Metadata): boolean {
    const latest = this.#topics.get(topic)?.get(idOf(key))
    return latest?.offset === offset && latest.partition === partition
  }
}

function idOf(key: Buffer): string {
  // A base64 hash has 44 characters, more than `maxKeyBytes`, so it cannot collide with an unhashed key.
  return key.length > maxKeyBytes ? hash('sha256', key, 'base64') : key.toString('latin1')
}
