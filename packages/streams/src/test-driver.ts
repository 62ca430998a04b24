import type { Header } from '@vivarium/kafka-client'
import { type SchemaRegistry, schemasInMemory, withStandIn } from '@vivarium/kafka-client/internal'
import { Fifo, type Timer } from '@vivarium/platform'
import { pushTo } from '@vivarium/platform/internal/base'
import type { App } from './app.ts'
import type { RawRecord } from './current-record.ts'
import type { Table } from './dsl/table.ts'
import { type Duration, toMs } from './duration.ts'
import type { Topic } from './formats.ts'
import { notMaterialized, openReader, type TableReader } from './queries/reader.ts'
import { changelogKey, idOfChangelogKey } from './state/changelog.ts'
import { MemoryEngine } from './state/engine.ts'
import type { Node } from './step.ts'
import { Task } from './task.ts'
import type { TaskHost } from './task-host.ts'
import type { TimeDomain } from './time/domains.ts'
import { DomainProgress } from './time/reports.ts'

export interface DrivenRecord<K, V> {
  readonly key: K
  readonly value: V
  readonly timestampMs: number
  readonly headers: readonly Header[]
}

interface Sent {
  key: Uint8Array | null
  value: Uint8Array | null
  timestampMs: number
  headers: readonly Header[]
}

/**
 * Runs an application without brokers, in virtual time, synchronously: `send` returns when all records have
 * been processed, except for those that wait for asynchronous steps. Every topic has one partition.
 */
export class TestDriver {
  /**
   * Stands in for every registry that the application names with `schemaRegistry(url)`. A format that is declared
   * without a schema needs one here.
   *
   * @example driver.schemas.register('names-value', '"string"')
   */
  readonly schemas: SchemaRegistry = schemasInMemory()
  #tasks: { task: Task; nodes: readonly Node[]; engine: MemoryEngine }[]
  readonly #globals: Task
  readonly #domains: readonly TimeDomain[]
  readonly #taskOf = new Map<string, Task>()
  readonly #patterns = new Map<RegExp, Task>()
  readonly #written = new Map<string, Sent[]>()
  readonly #offsets = new Map<string, number>()
  readonly #queue = new Fifo<{ topic: string; sent: Sent }>()
  #nowMs: number
  #highestTicket = -1

  constructor(application: App, options: { startMs?: number } = {}) {
    this.#nowMs = options.startMs ?? 0
    const { subTopologies, globalNodes, timeDomains } = application.topology
    this.#domains = timeDomains
    this.#globals = this.#start(globalNodes, new MemoryEngine()).task
    this.#tasks = subTopologies.map(({ nodes }) => this.#start(nodes, new MemoryEngine()))
  }

  #start(nodes: readonly Node[], engine: MemoryEngine, notes?: ReadonlyMap<string, number>) {
    const task = new Task(nodes, 0, engine, this.#host(), notes, { domains: this.#domains, topics: null })
    for (const { source } of nodes) {
      for (const name of source?.topics ?? []) this.#taskOf.set(name, task)
      if (source?.pattern !== undefined) this.#patterns.set(source.pattern, task)
    }
    return { task, nodes, engine }
  }

  #host(): TaskHost {
    const driver = this
    return {
      isStrict: true,
      realTimeMs: Date.now(),
      maxAheadMs: Number.POSITIVE_INFINITY,
      // Tests read `dropped` instead.
      warn: () => {},
      maxCacheBytes: Number.POSITIVE_INFINITY,
      get wallClockMs() {
        return driver.#nowMs
      },
      send: (topic, _partitioning, key, value, timestampMs, headers) => {
        const sent = { key, value, timestampMs, headers }
        pushTo(this.#written, topic, sent)
        if (this.#readerOf(topic) !== undefined) this.#queue.push({ topic, sent })
      },
      globalView: node => this.#globals.view(node),
      wake: () => {},
      // Virtual time does not advance while calls are pending.
      retryAfter: (_, task) => after(0, task),
      timeoutAfter: after,
    }
  }

  #readerOf(topic: string): Task | undefined {
    const found = this.#taskOf.get(topic)
    if (found !== undefined) return found
    for (const [pattern, task] of this.#patterns) if (topic.search(pattern) >= 0) return task
    return undefined
  }

  reads(topic: Topic<never, never> | Topic<string, string>): boolean {
    return this.#readerOf(topic.name) !== undefined
  }

  /**
   * Writes a record to an input topic, and processes the record. The timestamp is `atMs`, which defaults to
   * the driver's clock.
   *
   * @throws {TypeError} If the application does not read the topic.
   * @example driver.send(topic('words', { value: text }), 'anna', 'tea', Date.parse('2026-01-01'))
   */
  send<K, V>(
    topic: Topic<K, V>,
    key: K | null,
    value: V | null,
    atMs: number = this.#nowMs,
    headers: readonly Header[] = [],
  ): void {
    if (this.#readerOf(topic.name) === undefined)
      throw new TypeError(`the application does not read topic '${topic.name}'`)
    const sent = this.#withSchemas(() => ({
      key: key === null ? null : topic.key.serialize(key),
      value: value === null ? null : topic.value.serialize(value),
      timestampMs: atMs,
      headers,
    }))
    this.#queue.push({ topic: topic.name, sent })
    this.#drain()
  }

  /** Waits for the pending calls of asynchronous steps, and processes their results. */
  async settle(): Promise<void> {
    for (let task = this.#waiting; task !== undefined; task = this.#waiting) {
      task.noInput()
      await task.nextCallResult()
      while (task.hasCallResults) this.#withSchemas(() => task.forwardCallResult())
      this.#drain()
    }
  }

  get #waiting(): Task | undefined {
    return this.#tasks.find(({ task }) => task.isWaiting)?.task
  }

  /** Records that the application wrote to a topic since the last call. */
  read<K, V>(topic: Topic<K, V>): DrivenRecord<K, V>[] {
    const written = this.#written.get(topic.name) ?? []
    this.#written.delete(topic.name)
    const parse = <T>(format: Topic<K, T>['value'], bytes: Uint8Array | null) =>
      bytes === null
        ? (null as T)
        : this.#withSchemas(() => format.deserialize(Buffer.from(bytes), 0, bytes.length))
    return written.map(({ key, value, timestampMs, headers }) => ({
      key: parse(topic.key as never, key) as K,
      value: parse(topic.value, value),
      timestampMs,
      headers,
    }))
  }

  /** Topics with written records, including internal ones. */
  get writtenTopics(): string[] {
    return [...this.#written.keys()].sort()
  }

  /**
   * Advances the clock, and runs the timers that become due.
   *
   * @example driver.advance('5m')
   */
  advance(duration: Duration): void {
    this.#nowMs += toMs(duration)
    for (const { task } of this.#tasks) this.#withSchemas(() => task.tick())
    this.#drain()
  }

  /**
   * Restarts all tasks with the state in their changelogs, as after a crash that lost the disk. This must not
   * change an application's results.
   *
   * @throws {Error} If asynchronous calls are pending. Await `settle` first.
   */
  restart(): void {
    if (this.#waiting !== undefined)
      throw new Error('asynchronous calls are pending; call `await driver.settle()` before the restart')
    this.#withSchemas(() => this.#restoreTasks())
    this.#drain()
  }

  #restoreTasks(): void {
    this.#tasks = this.#tasks.map(({ task, nodes, engine }) => {
      task.flush()
      task.watermarks.report()
      task.committed(new Map())
      const restored = new MemoryEngine()
      const changes = [...task.stores.values()].map(({ spec }) => {
        const entries = [...engine.range(spec.name, '', '\u{ffff}')]
        const reread = (id: string) =>
          spec.isSourceTopic ? id : idOfChangelogKey(spec, changelogKey(spec, id))
        return [spec.name, new Map(entries.map(([id, value]) => [reread(id), value]))] as const
      })
      restored.commit({ changes: new Map(changes), expired: new Map(), marks: new Map() })
      const notes = Array.from(task.notes, ([name, { value }]) => [name, value] as const)
      return this.#start(nodes, restored, new Map(notes))
    })
  }

  /**
   * Reads the state of a table.
   *
   * @throws {TypeError} If the table is not materialized.
   * @example const total = driver.table(totals).get('anna')
   */
  table<K, V>(table: Table<K, V, null> | Table<K, V, never>): TableReader<K, V> {
    const { store } = table
    const task = this.#tasks.find(candidate => store !== null && candidate.task.stores.has(store.name))?.task
    if (store === null || task === undefined) throw new TypeError(notMaterialized)
    const reader = openReader<K, V>(task, store)
    return {
      get: (...args) => this.#withSchemas(() => reader.get(...args)),
      entries: (...args) => this.#withSchemas(() => reader.entries(...args)),
      page: (...args) => this.#withSchemas(() => reader.page(...args)),
    }
  }

  /** Number of dropped records so far: late ones, and those without a key or value that a step needs. */
  get dropped(): { late: number; 'no-key': number; 'no-value': number } {
    const sum = { late: 0, 'no-key': 0, 'no-value': 0 }
    for (const { task } of this.#tasks)
      for (const reason of ['late', 'no-key', 'no-value'] as const) sum[reason] += task.dropped[reason]
    return sum
  }

  #withSchemas<T>(act: () => T): T {
    return withStandIn(this.schemas, act)
  }

  #drain(): void {
    this.#withSchemas(() => {
      do this.#deliver()
      while (this.#exchangeWatermarks())
    })
    // Every step has now seen the records from the future, which must not close the windows of later records.
    for (const { task } of this.#tasks)
      for (const domain of this.#domains) task.watermarks.forgetFuture(domain, Number.POSITIVE_INFINITY)
    const [failure] = this.#tasks.flatMap(({ task }) => task.failures.splice(0))
    if (failure !== undefined) throw failure
  }

  /** Call it when all inputs have caught up. Returns whether a watermark or a record has moved. */
  #exchangeWatermarks(): boolean {
    for (const { task } of this.#tasks) task.followWatermarks()
    let hasAdvanced = this.#drawTickets()
    const reportsOf = (node: Node) =>
      this.#tasks.flatMap(({ task, nodes }, sub) =>
        nodes.includes(node) ? [{ task: `${sub}_0`, notes: task.watermarks.report() }] : [],
      )
    const progress = new Map(this.#domains.map(domain => [domain, new DomainProgress(domain, reportsOf)]))
    for (const { task } of this.#tasks) {
      for (const input of task.watermarks.inputs) {
        const { timeMs } = progress.get(input.domain)!.targetOf(input.node, true)
        if (task.watermarks.advance(input, timeMs)) hasAdvanced = true
      }
      task.followWatermarks()
      if (task.release(Number.POSITIVE_INFINITY) > 0) hasAdvanced = true
    }
    return hasAdvanced || this.#queue.length > 0
  }

  /** Gives the questions of all probes a ticket above the earlier ones. Returns whether there were any. */
  #drawTickets(): boolean {
    const probes = this.#tasks.flatMap(({ task }) => [...task.watermarks.probes.values()])
    const asking = probes.filter(probe => probe.seal())
    for (const probe of asking) probe.draw(this.#highestTicket, this.#nowMs)
    this.#highestTicket = Math.max(this.#highestTicket, ...asking.map(({ asked }) => asked))
    return asking.length > 0
  }

  #deliver(): void {
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      const { topic, sent } = next
      const offset = this.#offsets.get(topic) ?? 0
      this.#offsets.set(topic, offset + 1)
      this.#readerOf(topic)!.take(topic, 0, rawRecord(sent, offset))
    }
  }
}

export function rawRecord({ key, value, timestampMs, headers }: Sent, offset: number): RawRecord {
  const keyBytes = key ?? []
  const keyEnd = keyBytes.length
  return {
    buffer: Buffer.concat([Buffer.from(keyBytes), Buffer.from(value ?? [])]),
    offset,
    timestampMs,
    keyStart: key === null ? -1 : 0,
    keyEnd,
    valueStart: value === null ? -1 : keyEnd,
    valueEnd: keyEnd + (value?.length ?? 0),
    headers,
  }
}

/**
 * Creates a driver that tests an application without brokers.
 *
 * @example
 * const words = topic('words', { value: text })
 * const loud = topic('loud', { value: text })
 * const shouter = app('shouter')
 * shouter.stream(words).mapValues(word => word.toUpperCase()).to(loud)
 * const driver = testDriver(shouter)
 * driver.send(words, 'anna', 'tea')
 * console.log(driver.read(loud)[0]?.value) // TEA
 */
export function testDriver(application: App, options: { startMs?: number } = {}): TestDriver {
  return new TestDriver(application, options)
}

function after(ms: number, task: () => void): Timer {
  const timer = setTimeout(task, ms)
  return { cancel: () => clearTimeout(timer) }
}
