import type { Header } from '@vivarium/kafka-client'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { Calls } from './calls/calls.ts'
import type { CallLimits } from './calls/limits.ts'
import { Current, type RawRecord } from './current-record.ts'
import {
  type DropReason,
  droppedNote,
  dropReasons,
  futureWarning,
  maxClockSkewMs,
  suspiciousAheadMs,
} from './drops.ts'
import { eventTime, rawEventTime } from './event-time.ts'
import { onlyLatest, receiversOf, toAll } from './handlers.ts'
import { RecordError } from './record-error.ts'
import type { KeptRecord, MutableRecordInfo } from './record-info.ts'
import type { Mark, TaskEngine } from './state/engine.ts'
import type { Id } from './state/ids.ts'
import { StateStore } from './state/state-store.ts'
import type { StoreSpec } from './state/store-spec.ts'
import type { Handler, Node, Partitioning, SourceTopics, TaskContext, Timer, View } from './step.ts'
import type { TaskHost } from './task-host.ts'
import { TaskWarnings } from './task-warnings.ts'
import { timeDomainsOf, tracedTopicsOf } from './time/domains.ts'
import { Present } from './time/present.ts'
import { duePosition, positionAt, positionIn, withPosition } from './time/source-position.ts'
import type { StepClock } from './time/step-clock.ts'
import { TaskWatermarks, type TimeInput, type TimeSetup } from './time/task-watermarks.ts'
import { TimeServices } from './time/time-services.ts'

interface TopicReader {
  readonly source: SourceTopics
  readonly handler: Handler
  /**
   * Whether this topic's records may be dropped because of their timestamps. Records of a table's topic are
   * never dropped, because restoring the table from that topic would bring them back.
   */
  readonly isLimited: boolean
  /** The inputs whose watermarks this topic's records advance. */
  readonly timeInputs: readonly TimeInput[]
}

interface Scheduled extends Timer {
  nextMs: number
}

/**
 * Runs one sub-topology on one partition. Pure and synchronous: takes records, sends results to the host, and
 * keeps state changes until the host has committed them.
 */
export class Task implements TaskContext {
  readonly at: MutableRecordInfo
  readonly partition: number
  /** Numbers that are committed together with offsets. */
  readonly notes = new Map<string, { value: number }>()
  readonly #committedNotes: Pick<ReadonlyMap<string, number>, 'get'>
  readonly dropped: Record<DropReason, number> = { late: 0, future: 0, 'no-key': 0, 'no-value': 0 }
  readonly watermarks: TaskWatermarks
  /** @internal */
  readonly time: TimeServices
  processed = 0
  /** The number of records that the task has written. */
  sent = 0
  streamTimeMs = -1
  readUntilMs = Number.POSITIVE_INFINITY
  readonly #at = new Current()
  readonly #warnings: TaskWarnings
  /** Records up to this time are not from the future, so the clock need not be read for them. */
  #notFutureUntilMs = 0
  /**
   * Whether the current record is incomplete or in the future. Such a record advances the watermark only
   * if a step uses it, so that a filter can protect windows from it.
   */
  #isDoubtful = false
  /** The repartition topics through which records reach steps that depend on time. */
  readonly #timedTopics: ReadonlySet<string | null>
  /** The repartition topics whose records carry their source positions. */
  readonly #tracedTopics: ReadonlySet<string>
  /** Whether a step of the task needs the source positions, or passes them on. */
  readonly #isTracing: boolean
  readonly #host: TaskHost
  readonly #engine: TaskEngine
  readonly stores = new Map<string, StateStore>()
  readonly #views = new Map<Node, View>()
  /** @internal */
  readonly nodes: readonly Node[]
  /** @internal */
  readonly incompleteStores: ReadonlySet<string>
  readonly #handlers = new Map<Node, readonly Handler[]>()
  readonly #sources = new Map<string, TopicReader>()
  readonly #patterns = new Map<RegExp, (topic: string) => TopicReader>()
  readonly #timers: Scheduled[] = []
  readonly #flushes: (() => void)[] = []
  readonly #calls: Calls[] = []
  /** Errors of timers and of results that were due. The host drains them after each call. */
  readonly failures: RecordError[] = []

  constructor(
    nodes: readonly Node[],
    partition: number,
    engine: TaskEngine,
    host: TaskHost,
    notes: Pick<ReadonlyMap<string, number>, 'get'> = new Map(),
    time: TimeSetup = { domains: timeDomainsOf(nodes), topics: null },
    incompleteStores: ReadonlySet<string> = new Set(),
  ) {
    this.incompleteStores = incompleteStores
    this.at = this.#at
    this.partition = partition
    this.#engine = engine
    this.#host = host
    this.nodes = nodes
    this.#committedNotes = notes
    this.#warnings = new TaskWarnings(this, host)
    this.watermarks = new TaskWatermarks(nodes, time, {
      present: new Present(() => Math.max(host.wallClockMs, host.realTimeMs ?? 0), time.topics === null),
      maxAheadMs: host.maxAheadMs,
      note: name => this.note(name),
    })
    this.time = new TimeServices(this.watermarks, {
      resume: (record, act) => this.#resume(record, act),
      addClockTimer: (timer, clock) => this.#addClockTimer(timer, clock),
      countLate: (node, windows, isTaken) => {
        this.#countDrops('late', windows)
        if (!isTaken) this.#warnings.late(node)
      },
    })
    this.#timedTopics = new Set(time.domains.flatMap(({ writers }) => writers.map(({ sink }) => sink!.topic)))
    this.#tracedTopics = tracedTopicsOf(time.domains)
    this.#isTracing = nodes.some(
      ({ operator, sink }) => operator.usesSourcePositions || this.#tracedTopics.has(sink?.topic ?? ''),
    )
    this.#build(nodes)
    // The counters of dropped records are stored as notes in the offset metadata. A commit includes only the
    // notes that have been loaded, so load every counter now.
    for (const reason of dropReasons) this.note(droppedNote(reason))
  }

  get wallClockMs(): number {
    return this.#host.wallClockMs
  }

  get isStrict(): boolean {
    return this.#host.isStrict
  }

  /** Builds later steps first, because each step needs the handlers of those after it. */
  #build(nodes: readonly Node[]): void {
    const handlers = this.#handlers
    const hasHistory = nodes.some(({ operator }) => operator.keepsHistory)
    for (const node of nodes.toReversed()) {
      const targets = receiversOf(node, nodes).map(({ step, port }) => handlers.get(step)![port]!)
      const built = node.operator.build(this, toAll(targets), node)
      handlers.set(node, hasHistory && !node.operator.takesOutdated ? built.map(onlyLatest) : built)
    }
    const tables = new Set(
      nodes.flatMap(({ operator }) => operator.stores ?? []).map(spec => (spec.source ?? spec).changelog),
    )
    for (const node of nodes) {
      if (node.source === null) continue
      const isLimited = node.source.internal === null && !node.source.topics.some(topic => tables.has(topic))
      const reader = { source: node.source, handler: handlers.get(node)![0]!, isLimited }
      const readerFor = (topic: string) => ({
        ...reader,
        timeInputs: this.watermarks.advancedBy(node, topic),
      })
      if (node.source.pattern !== undefined) this.#patterns.set(node.source.pattern, readerFor)
      else for (const topic of node.source.topics) this.#sources.set(topic, readerFor(topic))
    }
  }

  #readerOf(topic: string): TopicReader {
    let reader = this.#sources.get(topic)
    if (reader === undefined) {
      const [, readerFor] = this.#patterns.entries().find(([pattern]) => topic.search(pattern) >= 0)!
      reader = readerFor(topic)
      this.#sources.set(topic, reader)
    }
    return reader
  }

  /** Processes a record of one of the task's topics. Throws RecordError. */
  take(topic: string, partition: number, record: RawRecord): void {
    const { source, handler, isLimited, timeInputs } = this.#readerOf(topic)
    const at = this.#at
    at.topic = topic
    at.partition = partition
    at.offset = record.offset
    at.timestampMs = record.timestampMs
    at.record = record
    if (this.#isTracing)
      at.sourcePosition = source.internal
        ? positionIn(record.headers)
        : positionAt(topic, partition, record.offset)
    this.processed++
    const timeOf = source.timeOf?.(topic)
    let key: unknown = null
    let value: unknown = null
    try {
      if (record.keyStart >= 0) key = source.key.deserialize(record.buffer, record.keyStart, record.keyEnd)
      if (record.valueStart >= 0)
        value = source.value.deserialize(record.buffer, record.valueStart, record.valueEnd)
      if (timeOf !== undefined) at.timestampMs = eventTime(timeOf, value, key, record.timestampMs)
    } catch (error) {
      throw new RecordError('read', at.origin, error)
    }
    const { timestampMs } = at
    this.#isDoubtful = value === null
    if (timestampMs > this.#notFutureUntilMs && !this.#admitsTime(source, isLimited)) return
    this.watermarks.beginRecord(timeInputs, at)
    this.time.inputTimeMs = timestampMs
    try {
      handler(key, value, null)
      if (!this.#isDoubtful) this.watermarks.countRecord()
      if (timestampMs > this.streamTimeMs) {
        this.streamTimeMs = timestampMs
        const { newest } = this.#warnings
        newest.topic = topic
        newest.partition = partition
        newest.offset = record.offset
      }
      if (this.#timers.length > 0) this.#runTimers('stream-time', this.streamTimeMs)
    } catch (error) {
      at.record = record
      throw new RecordError('process', at.origin, error)
    } finally {
      this.#settle()
    }
  }

  /** Lets the steps emit the results that the watermarks have made due. */
  #settle(): void {
    this.time.inputTimeMs = Number.POSITIVE_INFINITY
    try {
      this.watermarks.settle()
    } catch (error) {
      this.fail(error)
    }
  }

  /** Call it after the host has advanced the watermarks of inputs. */
  followWatermarks(): void {
    this.#at.record = null
    this.#settle()
    for (const room of this.time.rooms) room.poll()
    this.#warnings.explainLate()
  }

  /** Processes up to `maxRecords` of each step's records that need not wait any longer. Returns their number. */
  release(maxRecords: number): number {
    let total = 0
    for (const room of this.time.rooms)
      for (let count = 0; count < maxRecords && !this.isBlocked && room.releaseNext(); count++) total++
    return total
  }

  #resume(record: KeptRecord, act: () => void): void {
    this.#makeCurrent(record)
    try {
      act()
    } catch (error) {
      this.failures.push(new RecordError('process', record.origin, error))
    }
    this.watermarks.touch()
    this.#settle()
  }

  /** Lets a step emit results that no record has caused. */
  betweenRecords<T>(act: () => T): T {
    this.#at.record = null
    const result = act()
    this.#settle()
    return result
  }

  /** Deletes a row of a table as a tombstone in `topic` would, and passes the deletion on. */
  deleteRow(table: Node, topic: string, key: unknown, timestampMs: number): void {
    const info = { topic, partition: this.partition, offset: -1, timestampMs, headers: [] }
    const origin = { ...info, key: null, value: null }
    const handler = this.#handlers.get(table)![0]!
    this.#resume({ info, origin, sourcePosition: duePosition(this.partition) }, () =>
      handler(key, null, null),
    )
  }

  #makeCurrent({ info, origin, sourcePosition = null }: KeptRecord): void {
    const at = this.#at
    at.topic = info.topic
    at.partition = info.partition
    at.offset = info.offset
    at.timestampMs = info.timestampMs
    at.record = origin
    at.sourcePosition = sourcePosition
    this.time.inputTimeMs = info.timestampMs
    this.#isDoubtful = this.watermarks.resumeRecord(origin)
  }

  warn(message: string): void {
    this.#warnings.warn(message, () => message)
  }

  /** Checks the time of the current record against the clock. */
  #admitsTime({ internal }: SourceTopics, isLimited: boolean): boolean {
    const { wallClockMs, maxAheadMs, realTimeMs = wallClockMs } = this.#host
    this.#notFutureUntilMs = wallClockMs + Math.min(maxAheadMs, maxClockSkewMs)
    const aheadMs = this.#at.timestampMs - wallClockMs
    if (isLimited && aheadMs > maxAheadMs) {
      this.drop('future')
      return false
    }
    if (this.#at.timestampMs > Math.max(wallClockMs, realTimeMs) + maxClockSkewMs) this.#isDoubtful = true
    // A record of a repartition topic was checked at its source, and a step may have moved it since.
    const isAllowed = internal !== null || (isLimited && Number.isFinite(maxAheadMs))
    if (aheadMs <= suspiciousAheadMs || isAllowed) return true
    this.#warnings.warn('ahead', () => futureWarning(this.#at))
    return true
  }

  /** Whether a circuit breaker is open, so that calls may not finish for a long time. */
  get isPaused(): boolean {
    return this.#calls.some(({ isPaused }) => isPaused)
  }

  /** Whether a circuit breaker wants another record, to learn whether its service is up. */
  get wantsProbe(): boolean {
    return this.#calls.some(({ wantsProbe }) => wantsProbe)
  }

  /** Call it when all input is processed. */
  noInput(): void {
    for (const calls of this.#calls) calls.noInput()
  }

  /** Whether the task must wait for pending calls before it accepts more records. */
  get isBlocked(): boolean {
    return this.#calls.some(({ isFull }) => isFull)
  }

  /** Whether calls are pending. Offsets and state must not be committed until they complete. */
  get isWaiting(): boolean {
    return this.#calls.some(({ count }) => count > 0)
  }

  /** Whether calls have completed whose results are not forwarded yet. */
  get hasCallResults(): boolean {
    return this.#calls.some(({ isReady }) => isReady)
  }

  /** Resolves when another result can be forwarded, or a circuit breaker changes state. */
  async nextCallResult(): Promise<void> {
    await Promise.race(this.#calls.flatMap(({ count, next }) => (count > 0 ? [next] : [])))
  }

  /** Forwards the next result of a call. Throws RecordError for the record that it belongs to. */
  forwardCallResult(): void {
    const at = this.#at
    const calls = this.#calls.find(({ isReady }) => isReady)!
    try {
      calls.handOn(record => this.#makeCurrent(record))
    } catch (error) {
      throw new RecordError('process', at.origin, error)
    } finally {
      this.watermarks.touch()
      this.#settle()
    }
  }

  /** Cancels outstanding calls. */
  stop(): void {
    for (const calls of this.#calls) calls.stop()
  }

  /** The time of a record that has not been processed yet. */
  timeOf(topic: string, record: RawRecord): number {
    const { source } = this.#readerOf(topic)
    const timeOf = source.timeOf?.(topic)
    return timeOf === undefined ? record.timestampMs : rawEventTime(timeOf, source, record)
  }

  /** Runs the wall-clock timers that are due, unless time stands still. Call it regularly. */
  tick(): void {
    if (!this.watermarks.isHeld) this.#runTimers('wall-clock', this.wallClockMs)
    this.followWatermarks()
  }

  #runTimers(by: Timer['by'], nowMs: number): void {
    for (const timer of this.#timers) if (timer.by === by) this.#runIfDue(timer, nowMs)
  }

  #runIfDue(timer: Scheduled, nowMs: number): void {
    if (nowMs < timer.nextMs) return
    // Runs a timer once, even if several runs were missed.
    timer.nextMs += (Math.floor((nowMs - timer.nextMs) / timer.everyMs) + 1) * timer.everyMs
    // The results of a wall-clock timer must not be behind a watermark, or later steps would drop them.
    const watermarks = this.watermarks.inputs.flatMap(input =>
      input.domain.isProbe ? [] : input.watermarkMs,
    )
    this.#at.timestampMs = timer.by === 'stream-time' ? nowMs : Math.max(0, this.streamTimeMs, ...watermarks)
    this.#at.record = null
    this.#at.sourcePosition = duePosition(this.partition)
    try {
      timer.run(nowMs)
    } catch (error) {
      this.fail(error)
    }
  }

  store(spec: StoreSpec): StateStore {
    return getOrInsert(this.stores, spec.name, () => new StateStore(spec, this.#engine, this.#host))
  }

  view(node: Node): View {
    return getOrInsert(this.#views, node, () =>
      this.nodes.includes(node) ? node.operator.view!(this, node) : this.#host.globalView(node),
    )
  }

  send(
    topic: string,
    key: Uint8Array | null,
    value: Uint8Array | null,
    partitioning: Partitioning = key,
    timestampMs: number = this.#at.timestampMs,
    headers: readonly Header[] = this.#at.headers,
  ): void {
    if (this.#isDoubtful && value !== null && this.#timedTopics.has(topic)) this.watermarks.countRecord()
    this.sent++
    const { sourcePosition } = this.#at
    const isTraced = sourcePosition !== null && this.#tracedTopics.has(topic)
    const written = isTraced ? withPosition(headers, sourcePosition) : headers
    this.#host.send(topic, partitioning, key, value, timestampMs, written)
  }

  keep(): KeptRecord {
    const { topic, partition, offset, timestampMs, headers, origin, sourcePosition } = this.#at
    this.#at.record = origin
    if (this.#isDoubtful) this.watermarks.suspendRecord(origin)
    else this.watermarks.countRecord()
    return { info: { topic, partition, offset, timestampMs, headers }, origin, sourcePosition }
  }

  calls(limits: CallLimits, step: string): Calls {
    const calls = new Calls(limits, this.#host, message => this.#host.warn(`at step ${step} ${message}`))
    this.#calls.push(calls)
    this.watermarks.calls.set(step, calls)
    return calls
  }

  drop(reason: Exclude<DropReason, 'late'>): void {
    this.#isDoubtful = true
    this.#countDrops(reason, 1)
    this.#warnings.dropped(reason)
  }

  #countDrops(reason: DropReason, count: number): void {
    this.dropped[reason] += count
    const total = this.note(droppedNote(reason))
    total.value = Math.max(0, total.value) + count
  }

  fail(error: unknown): void {
    const origin = { ...this.#at.origin, key: null, value: null, headers: [] }
    this.failures.push(new RecordError('process', origin, error))
  }

  addTimer(timer: Timer): void {
    const firstMs = timer.by === 'wall-clock' ? this.wallClockMs + timer.everyMs : 0
    this.#timers.push({ ...timer, nextMs: firstMs })
  }

  #addClockTimer(timer: Timer, clock: StepClock): void {
    const scheduled = { ...timer, nextMs: 0 }
    clock.onAdvance(() => this.#runIfDue(scheduled, clock.nowMs))
    clock.onReturn(() => {
      scheduled.nextMs = 0
    })
  }

  note(name: string): { value: number } {
    return getOrInsert(this.notes, name, () => ({ value: this.#committedNotes.get(name) ?? -1 }))
  }

  onFlush(flush: () => void): void {
    this.#flushes.push(flush)
  }

  /** Returns the stores, after caches have written their changes to them. */
  flush(): readonly StateStore[] {
    for (const flush of this.#flushes) flush()
    return [...this.stores.values()]
  }

  /**
   * Applies changes to the state, once the host has committed them. `marks` has the checkpoint of each store.
   */
  committed(marks: ReadonlyMap<string, Mark>): void {
    const changes = new Map<string, ReadonlyMap<Id, Buffer | null>>()
    const expired = new Map<string, Id>()
    for (const [name, { pending }] of this.stores) {
      if (pending.changes.size > 0) changes.set(name, pending.changes)
      if (pending.expiredBefore !== null) expired.set(name, pending.expiredBefore)
    }
    if (changes.size > 0 || expired.size > 0 || marks.size > 0)
      this.#engine.commit({ changes, expired, marks })
    for (const store of this.stores.values()) store.committed()
  }
}
