import { errorCode } from '@vivarium/kafka-protocol'
import { push, recordState, type StateBatch } from '../state/share-progress.ts'

const { available, acquired, accepted, archiving, archived } = recordState

/** Neighbouring records with the same state. */
interface Run {
  first: number
  last: number
  state: number
  /** How often they were given to a member. */
  deliveryCount: number
  /** The member that has them; empty unless they are acquired. */
  holder: string
  /** They become available again at this time, unless the holder acknowledges them. */
  lockEndsMs: number
  /** The state that they get when `change` is stored. */
  next: number
  change: Change | null
  /** Whether it was a member that gave it up, not the limit on deliveries. */
  isRejected: boolean
}

/** Records that nobody could handle. */
export interface DeadLetters {
  readonly first: number
  readonly last: number
  readonly deliveryCount: number
  readonly isRejected: boolean
}

/** An acknowledgement that takes effect once it is stored. */
export interface Change {
  /** The states to store. Empty if the change only extends locks, which are not stored. */
  readonly batches: readonly StateBatch[]
}

/** Types of acknowledgements, with their numbers in requests. A gap is an offset without a record. */
export const acknowledgeType = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const

export interface Acknowledgement {
  readonly first: number
  readonly last: number
  readonly type: number
}

/** A batch of the log. */
export interface ReadBatch {
  readonly first: number
  readonly last: number
  /** Whether it has records for consumers: no markers, and none of aborted transactions if the group reads only committed ones. */
  readonly isWanted: boolean
}

export interface Acquired {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
}

/** Neighbouring records that were delivered equally often. */
export interface Attempts {
  /** Whether a member has them now. */
  readonly isHeld: boolean
  readonly deliveryCount: number
  readonly count: number
}

export interface AcquireLimits {
  readonly maxRecords: number
  /** Whether `maxRecords` may cut a batch of the log. Otherwise the member gets the whole batch. */
  readonly isStrict: boolean
  /** Most records that the member should acknowledge together. */
  readonly batchSize: number
  readonly lockEndsMs: number
}

/** They can change at any time. */
export interface DeliveryRules {
  /** After so many deliveries a record is given up. */
  readonly maxDeliveries: number
  /** Most records between the first that is not done and the last that was delivered. */
  readonly maxLocks: number
  /** Whether records that are given up are kept in another topic. */
  readonly keepsDeadLetters: boolean
}

/**
 * The deliveries of one partition to the members of a share group (KIP-932). Pure: time is an argument.
 *
 *     available ── acquire ──► acquired ── accept ──► accepted
 *         ▲                       │ └───── reject, or released for the last time ──► archived
 *         └── release, time out ──┘                              (archiving until a dead-letter topic has it)
 *
 *     offset    0          10         20          30
 *               │ accepted │ acquired │ available │ not delivered yet …
 *             start                              end
 */
export class Deliveries {
  readonly #rulesNow: () => DeliveryRules
  /** Without gaps, from start to end. */
  readonly #runs: Run[] = []
  #start: number
  #end: number

  /** Records between the stored batches may have been delivered, but nobody has acknowledged them. */
  constructor(startOffset: number, stored: readonly StateBatch[], rulesNow: () => DeliveryRules) {
    this.#rulesNow = rulesNow
    this.#start = startOffset
    this.#end = startOffset
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of stored) {
      if (lastOffset < this.#end) continue
      if (firstOffset > this.#end) this.#extend(firstOffset - 1, available, 0)
      this.#extend(lastOffset, deliveryState === acquired ? available : deliveryState, deliveryCount)
    }
    this.#trim()
  }

  get #rules(): DeliveryRules {
    return this.#rulesNow()
  }

  /** All records before it are done. */
  get start(): number {
    return this.#start
  }

  /** Offset after the last record that was delivered. */
  get end(): number {
    return this.#end
  }

  /** Number of records from the start on that are done, or will be when all changes are stored. */
  get completeCount(): number {
    return doneIn(this.#runs)
  }

  /** Number of runs of neighbouring records with the same state. */
  get runCount(): number {
    return this.#runs.length
  }

  /** Records that a member has, or that wait for another attempt. */
  *attempts(): Generator<Attempts> {
    for (const { first, last, state, deliveryCount } of this.#runs) {
      const isHeld = state === acquired
      if (isHeld || (state === available && deliveryCount > 0))
        yield { isHeld, deliveryCount, count: last - first + 1 }
    }
  }

  /** The first offset that a member can get; null if it has to wait until others acknowledge theirs. */
  get nextOffset(): number | null {
    const free = this.#runs.find(isFree)
    if (free !== undefined) return free.first
    return this.#end - this.#start < this.#rules.maxLocks ? this.#end : null
  }

  /** The time at which the first lock ends; null if nobody has records. */
  get nextTimeoutMs(): number | null {
    let soonest = Infinity
    for (const { state, change, lockEndsMs } of this.#runs)
      if (state === acquired && change === null) soonest = Math.min(soonest, lockEndsMs)
    return soonest === Infinity ? null : soonest
  }

  // ---- acquiring ------------------------------------------------------------------------------------------------------------

  /** Gives records to a member. The batches are all that the log has from `readFrom` on, up to the end of the last one. */
  acquire(
    memberId: string,
    readFrom: number,
    batches: readonly ReadBatch[],
    limits: AcquireLimits,
  ): Acquired[] {
    const portion = new Portion(limits, this.#rules.maxDeliveries)
    let offset = Math.max(readFrom, this.#start)
    for (const { first, last, isWanted } of batches) {
      if (portion.isComplete) break
      if (last < offset) continue
      // Compaction has removed the records before this batch.
      this.#archive(offset, first - 1)
      if (last >= this.#end) {
        if (this.#end - this.#start >= this.#rules.maxLocks) break
        this.#extend(last, available, 0)
      }
      if (isWanted) this.#take(memberId, Math.max(first, offset), last, portion)
      else this.#archive(first, last)
      offset = last + 1
    }
    this.#trim()
    return portion.acquired
  }

  #take(memberId: string, first: number, last: number, portion: Portion): void {
    for (let at = this.#cut(first); at < this.#runs.length && !portion.isComplete; at++) {
      const run = this.#runs[at]!
      if (run.first > last) break
      if (!isFree(run)) continue
      const count = portion.countOf(run.deliveryCount, run.last - run.first + 1)
      if (count === 0) break
      this.#cut(run.first + count)
      run.state = acquired
      run.deliveryCount++
      run.holder = memberId
      run.lockEndsMs = portion.limits.lockEndsMs
      portion.add(run)
    }
  }

  /** Nobody gets the records of this range that are available. */
  #archive(first: number, last: number): void {
    if (last < first) return
    if (last >= this.#end) this.#extend(last, available, 0)
    this.#cut(last + 1)
    for (let at = this.#cut(first); at < this.#runs.length && this.#runs[at]!.first <= last; at++)
      if (isFree(this.#runs[at]!)) this.#runs[at]!.state = archived
  }

  // ---- acknowledging ----------------------------------------------------------------------------------------------------------

  /**
   * Checks acknowledgements of a member, in the order of their offsets. Returns the change to store, or an error; then none of them
   * counts. Renewed locks count at once.
   */
  acknowledge(
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
    lockEndsMs: number,
  ): Change | number {
    // Records before the start may have been deleted from the log meanwhile.
    const current = acknowledgements.filter(({ last }) => last >= this.#start)
    let previous = -1
    for (const { first, last } of current) {
      if (first <= previous) return errorCode.INVALID_RECORD_STATE
      if (last >= this.#end) return errorCode.INVALID_REQUEST
      for (const { state, holder, change } of this.#between(first, last))
        if (state !== acquired || holder !== memberId || change !== null)
          return errorCode.INVALID_RECORD_STATE
      previous = last
    }
    const batches: StateBatch[] = []
    const change = { batches }
    for (const { first, last, type } of current) {
      this.#cut(last + 1)
      this.#cut(first)
      for (const run of this.#between(first, last))
        if (type === acknowledgeType.renew) run.lockEndsMs = lockEndsMs
        else this.#begin(run, type, change, batches)
    }
    return change
  }

  /** Releases everything that a member has. */
  release(memberId: string): Change {
    const batches: StateBatch[] = []
    const change = { batches }
    for (const run of this.#runs)
      if (run.state === acquired && run.holder === memberId && run.change === null)
        this.#begin(run, acknowledgeType.release, change, batches)
    return change
  }

  /**
   * Returns the records that must get to the dead-letter topic, and the change to store afterwards; null if there are none. If that cannot be
   * stored, they are returned again.
   */
  bury(): { letters: DeadLetters[]; change: Change } | null {
    const batches: StateBatch[] = []
    const letters: DeadLetters[] = []
    const change = { batches }
    for (const run of this.#runs) {
      if (run.state !== archiving || run.change !== null) continue
      run.change = change
      run.next = archived
      push(batches, batchOf(run, archived))
      const { first, last, deliveryCount, isRejected } = run
      letters.push({ first, last, deliveryCount, isRejected })
    }
    return letters.length === 0 ? null : { letters, change }
  }

  #begin(run: Run, type: number, change: Change, batches: StateBatch[]): void {
    run.change = change
    run.next = this.#stateAfter(run, type)
    run.isRejected = type === acknowledgeType.reject
    push(batches, batchOf(run, run.next))
  }

  #stateAfter({ deliveryCount }: Run, type: number): number {
    if (type === acknowledgeType.accept) return accepted
    const isLast = deliveryCount >= this.#rules.maxDeliveries
    if (type === acknowledgeType.release && !isLast) return available
    return type !== acknowledgeType.gap && this.#rules.keepsDeadLetters ? archiving : archived
  }

  /**
   * Applies a change that has been stored. One that could not be stored leaves the records with their holder. Returns the records that are
   * given up after their last delivery, and that no dead-letter topic gets.
   */
  settle(change: Change, isStored: boolean): StateBatch[] {
    const exhausted: StateBatch[] = []
    for (const run of this.#runs) {
      if (run.change !== change) continue
      run.change = null
      if (!isStored) continue
      const isLast = run.state === acquired && run.deliveryCount >= this.#rules.maxDeliveries
      if (isLast && run.next === archived && !run.isRejected) push(exhausted, batchOf(run, archived))
      run.state = run.next
      run.holder = ''
    }
    this.#trim()
    return exhausted
  }

  /** Takes records away from members that have kept them for too long. Returns what to store. */
  expire(nowMs: number): StateBatch[] {
    const batches: StateBatch[] = []
    for (const run of this.#runs) {
      if (run.state !== acquired || run.change !== null || run.lockEndsMs > nowMs) continue
      run.state = this.#stateAfter(run, acknowledgeType.release)
      run.holder = ''
      run.isRejected = false
      push(batches, batchOf(run, run.state))
    }
    this.#trim()
    return batches
  }

  /** Forgets the records before this offset, because they are no longer in the log. Returns how many were not done. */
  moveStart(offset: number): number {
    if (offset <= this.#start) return 0
    const count = offset - this.#start - doneIn(this.#runs.splice(0, this.#cut(offset)))
    this.#start = offset
    this.#end = Math.max(this.#end, offset)
    this.#trim()
    return count
  }

  // ---- runs ---------------------------------------------------------------------------------------------------------------------

  #extend(last: number, state: number, deliveryCount: number): void {
    const first = this.#end
    this.#end = last + 1
    // After a change of leaders, the reason for giving a record up can only be guessed.
    const isRejected = deliveryCount < this.#rules.maxDeliveries
    const none = { holder: '', lockEndsMs: 0, next: state, change: null, isRejected }
    this.#runs.push({ first, last, state, deliveryCount, ...none })
  }

  /** Position of the first run that ends at or after this offset. */
  #indexOf(offset: number): number {
    let [low, high] = [0, this.#runs.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#runs[middle]!.last < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Makes a run begin at this offset. Returns its position. */
  #cut(offset: number): number {
    const at = this.#indexOf(offset)
    const run = this.#runs[at]
    if (run === undefined || run.first >= offset) return at
    this.#runs.splice(at + 1, 0, { ...run, first: offset })
    run.last = offset - 1
    return at + 1
  }

  *#between(first: number, last: number): Generator<Run> {
    for (let at = this.#indexOf(first); at < this.#runs.length && this.#runs[at]!.first <= last; at++)
      yield this.#runs[at]!
  }

  /** Moves the start to the first record that is not done, and joins equal neighbours. */
  #trim(): void {
    const done = this.#runs.findIndex(({ state }) => !isDone(state))
    this.#runs.splice(0, done < 0 ? this.#runs.length : done)
    this.#start = this.#runs[0]?.first ?? this.#end
    let kept = 0
    for (const run of this.#runs) {
      const previous = this.#runs[kept - 1]
      if (previous !== undefined && areAlike(previous, run)) previous.last = run.last
      else this.#runs[kept++] = run
    }
    this.#runs.length = kept
  }
}

function isDone(state: number): boolean {
  return state === accepted || state === archived
}

function doneIn(runs: readonly Run[]): number {
  let count = 0
  for (const { first, last, state, change, next } of runs)
    if (isDone(change === null ? state : next)) count += last - first + 1
  return count
}

function isFree({ state }: Run): boolean {
  return state === available
}

function areAlike(a: Run, b: Run): boolean {
  return (
    a.state === b.state &&
    a.deliveryCount === b.deliveryCount &&
    a.holder === b.holder &&
    a.change === b.change &&
    (a.state !== archiving || a.isRejected === b.isRejected) &&
    (a.change === null || a.next === b.next) &&
    (a.state !== acquired || a.lockEndsMs === b.lockEndsMs)
  )
}

function batchOf({ first, last, deliveryCount }: Run, deliveryState: number): StateBatch {
  return { firstOffset: first, lastOffset: last, deliveryState, deliveryCount }
}

/**
 * The records that a member gets at a time. If a record makes its consumers fail, all those delivered with it fail, too. So records that
 * have failed often come in ever smaller portions, and alone for the last time.
 */
class Portion {
  readonly limits: AcquireLimits
  readonly acquired: Acquired[] = []
  readonly #maxDeliveries: number
  #count = 0
  isComplete = false

  constructor(limits: AcquireLimits, maxDeliveries: number) {
    this.limits = limits
    this.#maxDeliveries = maxDeliveries
  }

  /** How many of the next `size` records the member gets. */
  countOf(deliveryCount: number, size: number): number {
    const isLast = this.#maxDeliveries > 2 && deliveryCount >= this.#maxDeliveries - 1
    const isSuspicious = deliveryCount >= Math.max(2, Math.ceil(this.#maxDeliveries / 2))
    if (isLast || isSuspicious) {
      this.isComplete = true
      if (this.#count > 0) return 0
      return isLast ? 1 : Math.max(1, size >> 1)
    }
    const { isStrict, maxRecords } = this.limits
    return isStrict ? Math.min(size, maxRecords - this.#count) : size
  }

  add({ first, last, deliveryCount }: Run): void {
    const previous = this.acquired.at(-1)
    const continues =
      previous !== undefined &&
      previous.lastOffset + 1 === first &&
      previous.deliveryCount === deliveryCount &&
      previous.lastOffset - previous.firstOffset + 1 < this.limits.batchSize
    if (continues) this.acquired[this.acquired.length - 1] = { ...previous, lastOffset: last }
    else this.acquired.push({ firstOffset: first, lastOffset: last, deliveryCount })
    this.#count += last - first + 1
    if (this.#count >= this.limits.maxRecords) this.isComplete = true
  }
}
