import { hash } from 'node:crypto'
import { RequestError } from '../http.ts'
import type { Metadata } from './record.ts'

/** Bounds the index to about 200 MB. */
const maxKeys = 1_000_000
/** Longer keys are represented by their hash. */
const maxKeyBytes = 40

/** Remembers where the latest record of each key of one topic is, as the log cleaner does. */
export class LatestOffsets {
  readonly #byKey = new Map<string, Pick<Metadata, 'partition' | 'offset' | 'ts'>>()

  /** The records of a partition must come in order. If a key occurs in several partitions, the timestamps decide. */
  add(key: Buffer, { topic, partition, offset, ts }: Metadata): void {
    const id = idOf(key)
    const known = this.#byKey.get(id)
    if (known === undefined && this.#byKey.size >= maxKeys) {
      const fix = 'Choose a partition or a time range'
      throw new RequestError(400, `${topic} has more than ${maxKeys.toLocaleString('en')} keys. ${fix}`)
    }
    if (
      known === undefined ||
      known.partition === partition ||
      (ts - known.ts || partition - known.partition) > 0
    )
      this.#byKey.set(id, { partition, offset, ts })
  }

  has(key: Buffer, { partition, offset }: Metadata): boolean {
    const latest = this.#byKey.get(idOf(key))
    return latest?.offset === offset && latest.partition === partition
  }
}

function idOf(key: Buffer): string {
  // A hash has 44 characters, so that no short key equals one.
  return key.length > maxKeyBytes ? hash('sha256', key, 'base64') : key.toString('latin1')
}
