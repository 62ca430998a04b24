import { KeyQueues } from '../../common/key-queues.ts'
import type { ReceivedRecord } from '../../common/records.ts'
import { headerOverheadBytes } from '../demand.ts'
import { Gaps } from '../progress/gaps.ts'
import type { Position } from '../progress/positions.ts'

/** The memory that an unfinished record takes beside its bytes. */
const entryOverheadBytes = 1_024

/** An unfinished record. */
export interface Entry {
  readonly window: KeyWindow
  readonly record: ReceivedRecord
  readonly keyId: string | null
  readonly epoch: number
  readonly bytes: number
}

/** The records of one partition that were received and are not finished. It decides their order and the offset to commit. */
export class KeyWindow {
  readonly position: Position
  /** The memory that its records take. */
  bytes = 0
  readonly #gaps: Gaps
  readonly #keys = new KeyQueues<Entry>()
  /** In the order of their offsets. */
  readonly #unfinished = new Set<Entry>()
  #first: Entry | undefined

  constructor(position: Position) {
    this.position = position
    position.gaps ??= new Gaps()
    this.#gaps = position.gaps
  }

  /** The offset before which all records are processed. */
  get done(): number {
    return this.#first?.record.offset ?? this.position.next
  }

  get isEmpty(): boolean {
    return this.#first === undefined
  }

  get records(): ReceivedRecord[] {
    return Array.from(this.#unfinished, ({ record }) => record)
  }

  /** Adds the partition's next records, except those that were processed earlier. Returns those that may run now. */
  add(records: readonly ReceivedRecord[]): Entry[] {
    const runnable: Entry[] = []
    for (const fetched of records) {
      const epoch = this.position.epochs.epochBefore(fetched.offset + 1)
      if (!this.#gaps.receive(fetched.offset, epoch)) continue
      const { record, bytes } = copyOf(fetched)
      const entry = { window: this, record, keyId: record.key?.toString('latin1') ?? null, epoch, bytes }
      this.bytes += bytes
      this.#unfinished.add(entry)
      this.#first ??= entry
      if (this.#keys.add(entry.keyId, entry)) runnable.push(entry)
    }
    return runnable
  }

  /** Marks a record as processed. Returns the next record of its key. */
  finish(entry: Entry): Entry | undefined {
    this.bytes -= entry.bytes
    this.#gaps.finish(entry.record.offset, entry.epoch)
    this.#unfinished.delete(entry)
    if (entry === this.#first) this.#first = this.#unfinished.values().next().value
    return this.#keys.finish(entry.keyId)
  }
}

/** A fetched record is a view of a whole response, which one slow key would keep in memory. */
function copyOf(record: ReceivedRecord): { record: ReceivedRecord; bytes: number } {
  const { key, value, headers } = record
  const size = headers.reduce(
    (sum, [, content]) => sum + (content?.length ?? 0),
    (key?.length ?? 0) + (value?.length ?? 0),
  )
  const block = Buffer.allocUnsafeSlow(size)
  let at = 0
  const own = (bytes: Buffer | null) => {
    if (bytes === null) return null
    at += bytes.copy(block, at)
    return block.subarray(at - bytes.length, at)
  }
  return {
    record: {
      ...record,
      key: own(key),
      value: own(value),
      headers: headers.map(([name, content]) => [name, own(content)]),
    },
    bytes: size + (key?.length ?? 0) + entryOverheadBytes + headers.length * headerOverheadBytes,
  }
}
