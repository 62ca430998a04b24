/**
 * Makes the records of a step wait, so that the step gives the same results on a backlog as it does live.
 *
 * A repartition mixes partitions that are read at different speeds, and delays one input against another. A step
 * that acts when a record arrives would then see the future, or miss the past. So its records wait in a store:
 *
 * - A join waits for its `table`: until a probe that was sent after the record's arrival has come through.
 * - A table waits for `earlier records`, and gets its records sorted by time: when the watermark has reached them,
 *   or when a probe shows that nothing is on its way. No record waits for further input.
 *
 * A probe clears all timestamps up to the highest that had arrived when it was sent, because older records existed
 * by then. That is not true of a timestamp that is ahead of the clock, so such records wait in a room of their own.
 *
 * Only the records that still wait at a commit are serialized.
 */
import { deserialize, serialize } from 'node:v8'
import { Fifo } from '@vivarium/platform'
import type { Format } from '../formats.ts'
import type { KeptRecord } from '../record-info.ts'
import { type Id, timeId, timeOf } from '../state/ids.ts'
import { timestamped } from '../state/rows.ts'
import type { StateStore } from '../state/state-store.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Handler, Node, Operator, TaskContext } from '../step.ts'
import { CallBarrier } from '../watermarks/call-barrier.ts'
import type { Held } from '../watermarks/held.ts'
import type { Probe } from '../watermarks/probe.ts'
import { DueQueue } from './due-queue.ts'

export interface Waiting {
  readonly waitsFor: NonNullable<Operator['waitsFor']>
  readonly spec: StoreSpec
  readonly key: Format<unknown>
  readonly value: Format<unknown>
}

/** Makes the records of an operator's first input wait. */
export function withWaiting(operator: Operator, waiting: Waiting): Operator {
  return {
    ...operator,
    stores: [...(operator.stores ?? []), waiting.spec],
    time: operator.time ?? 'follows',
    waitsFor: waiting.waitsFor,
    build: (task, next, node) => {
      const [first, ...others] = operator.build(task, next, node)
      const roomAt = (firstRank: number) => new WaitingRoom(task, node, waiting, first!, firstRank)
      const room =
        waiting.waitsFor === 'table' ? roomAt(0) : new TwoRooms(task, roomAt(0), roomAt(ranksPerRoom))
      task.hold(node, room)
      return [(key, value) => room.add(key, value), ...others]
    },
  }
}

interface WaitingRecord extends KeptRecord {
  readonly key: unknown
  readonly value: unknown
}

/** A record's id is its rank and its sequence number. The rank is its timestamp, or else that number again. */
interface Place {
  readonly id: Id
  /** Null if the record must be read from the store. */
  readonly record: WaitingRecord | null
}

const maxQuestions = 1_000
const warnAfterMs = 60_000
/** The rooms of a step share a store, in which each has a range of ranks. */
const ranksPerRoom = 2 ** 52

function directTopicsOf({ source, operator, inputs }: Node): string[] | null {
  if (source !== null) return source.internal || source.pattern ? null : [...source.topics]
  const topics = inputs.map(directTopicsOf)
  return operator.waitsFor || operator.awaitsCalls || topics.includes(null)
    ? null
    : (topics as string[][]).flat()
}

/** Sorts the records that are ahead of the clock apart from the others, and merges them as they leave. */
class TwoRooms implements Held {
  readonly ahead: WaitingRoom
  readonly #task: TaskContext
  readonly #ordinary: WaitingRoom
  /** Follows the cleared rank of `ahead`, once the ordinary records that arrived before the answer have left. */
  readonly #overtaking = new CallBarrier(() => this.ahead.clearedRank)

  constructor(task: TaskContext, ordinary: WaitingRoom, ahead: WaitingRoom) {
    this.#task = task
    this.#ordinary = ordinary
    this.ahead = ahead
  }

  get earliestMs(): number {
    return Math.min(this.#ordinary.earliestMs, this.ahead.earliestMs)
  }

  get begun(): number {
    return this.#ordinary.begun
  }

  get count(): number {
    return this.#ordinary.count
  }

  add(key: unknown, value: unknown): void {
    const { at, wallClockMs } = this.#task
    const room = at.timestampMs > wallClockMs ? this.ahead : this.#ordinary
    room.add(key, value)
  }

  poll(): void {
    this.#ordinary.poll()
    this.ahead.poll()
    this.#overtaking.settle(this.#ordinary)
  }

  releaseNext(): boolean {
    const { ahead } = this
    if (ahead.earliestMs <= this.#ordinary.earliestMs) return ahead.releaseNext()
    if (this.#ordinary.releaseNext()) return true
    // Steady input always has an earlier record that waits, so a record from a wrong clock may overtake it. It must
    // not overtake the records that existed when it arrived, because the wrong clock may be this machine's.
    this.#overtaking.settle(this.#ordinary)
    const { earliestMs } = ahead
    return (
      earliestMs > this.#task.wallClockMs && earliestMs <= this.#overtaking.outputMs && ahead.releaseNext()
    )
  }
}

class WaitingRoom implements Held {
  readonly #task: TaskContext
  readonly #node: Node
  readonly #formats: Waiting
  readonly #handler: Handler
  readonly #isByTime: boolean
  readonly #store: StateStore
  /** The room adds this to the ranks in its ids. */
  readonly #firstRank: number
  readonly #probe: Probe
  readonly #queue: DueQueue<Place>
  readonly #unsaved = new Map<Id, WaitingRecord>()
  /** The probes that are under way, each with the highest rank that had arrived when it was sent. */
  readonly #questions = new Fifo<{ question: number; rank: number; askedAtMs: number }>()
  #needsQuestion = false
  #sequence = 0
  #highestRank = -1
  /** The highest timestamp of the waiting records; unknown for those of an earlier owner. */
  #newestMs = Number.POSITIVE_INFINITY
  /** The topics of a join's table, if the task computes the table from them alone, without waiting. */
  readonly #tableTopics: readonly string[] | null
  /** Probes have cleared the records up to this rank. */
  #clearedRank = -1

  constructor(task: TaskContext, node: Node, waiting: Waiting, handler: Handler, firstRank: number) {
    this.#task = task
    this.#node = node
    this.#formats = waiting
    this.#handler = handler
    this.#isByTime = waiting.waitsFor === 'earlier records'
    this.#tableTopics = this.#isByTime ? null : directTopicsOf(node.inputs[1]!)
    this.#store = task.store(waiting.spec)
    this.#firstRank = firstRank
    this.#probe = task.probe(node)!
    for (const { name: id, atMs: rank } of this.#placesFrom('')) {
      this.#highestRank = rank
      this.#sequence = Math.max(this.#sequence, timeOf(id, 8) + 1)
      this.#needsQuestion = true
    }
    this.#queue = new DueQueue<Place>({ isSorted: true, scan: ({ name }) => this.#placesFrom(name) }, 0)
    task.onFlush(() => this.#save())
  }

  get earliestMs(): number {
    return this.#queue.first?.atMs ?? Number.POSITIVE_INFINITY
  }

  get begun(): number {
    return this.#highestRank + 1
  }

  get count(): number {
    return Math.max(0, this.begun - this.earliestMs)
  }

  get clearedRank(): number {
    return this.#clearedRank
  }

  add(key: unknown, value: unknown): void {
    const { timestampMs } = this.#task.at
    const isFree = this.#probe.answered === Number.POSITIVE_INFINITY || timestampMs < this.#tableReadUntilMs()
    if (isFree && !this.#task.isHolding(this.#node)) return this.#handler(key, value, null)
    this.#newestMs = this.#queue.first === undefined ? timestampMs : Math.max(this.#newestMs, timestampMs)
    const kept = this.#task.keep()
    const rank = this.#isByTime ? Math.min(Math.max(0, timestampMs), ranksPerRoom - 2) : this.#sequence
    const id = timeId(this.#firstRank + rank) + timeId(this.#sequence++)
    const record = { ...kept, key, value }
    // Once a record that is far ahead has left, it must not clear the records that follow.
    if (this.#queue.first === undefined) {
      this.#highestRank = rank
      this.#clearedRank = -1
      while (this.#questions.length > 0) this.#questions.shift()
    }
    this.#highestRank = Math.max(this.#highestRank, rank)
    this.#needsQuestion = true
    this.#unsaved.set(id, record)
    this.#queue.push(rank, id, { id, record })
  }

  /** Sends a probe for the records that have arrived since the last one, and takes the answers. Call it regularly. */
  poll(): void {
    const questions = this.#questions
    const nowMs = this.#task.wallClockMs
    const isEmpty = this.#queue.first === undefined
    if (this.#newestMs < this.#tableReadUntilMs()) this.#clearedRank = this.#highestRank
    if (this.#needsQuestion && !isEmpty && questions.length < maxQuestions) {
      questions.push({ question: this.#probe.pose(), rank: this.#highestRank, askedAtMs: nowMs })
      this.#needsQuestion = false
    }
    while (questions.length > 0 && (isEmpty || this.#probe.isAnswered(questions.peek()!.question)))
      this.#clearedRank = Math.max(this.#clearedRank, questions.shift()!.rank)
    if (!this.#isByTime && nowMs - (questions.peek()?.askedAtMs ?? nowMs) > warnAfterMs)
      this.#task.warn(
        `has waited for over a minute at step ${this.#node.name}, until all earlier records of its table are processed. Unless they are a backlog, check their topics for an offline partition or an open transaction`,
      )
  }

  /** The table has caught up, and has all rows that were written before this time. Older records need no probe. */
  #tableReadUntilMs(): number {
    return this.#tableTopics === null ? -1 : this.#task.caughtUpUntilMs(this.#tableTopics)
  }

  releaseNext(): boolean {
    const watermarkMs = this.#isByTime ? this.#task.arrivalMs(this.#node) : -1
    const place = this.#queue.take(Math.max(this.#clearedRank, watermarkMs) + 1)
    if (place === undefined) return false
    const { id } = place
    const record = place.record ?? this.#decode(this.#store.get(id)!)
    if (!this.#unsaved.delete(id)) this.#store.put(id, null)
    this.#task.resume(record, () => this.#handler(record.key, record.value, null))
    return true
  }

  *#placesFrom(from: Id) {
    this.#save()
    const first = this.#firstRank
    for (const [id] of this.#store.scan(from || timeId(first), timeId(first + ranksPerRoom - 1)))
      yield { atMs: timeOf(id, 0) - first, name: id, what: { id, record: null } }
  }

  #save(): void {
    const formats = this.#formats
    for (const [id, { key, value, info, origin }] of this.#unsaved) {
      const bytes = serialize({
        info,
        origin,
        key: key === null ? null : formats.key.serialize(key),
        value: value === null ? null : formats.value.serialize(value),
      })
      this.#store.put(id, timestamped(bytes, info.timestampMs))
    }
    this.#unsaved.clear()
  }

  #decode(stored: Buffer): WaitingRecord {
    const { key, value, ...kept } = deserialize(stored.subarray(8))
    const read = (format: Format<unknown>, bytes: Uint8Array | null) =>
      bytes === null ? null : format.deserialize(Buffer.from(bytes), 0, bytes.length)
    return { ...kept, key: read(this.#formats.key, key), value: read(this.#formats.value, value) }
  }
}
