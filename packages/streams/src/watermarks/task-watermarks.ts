import assert from 'node:assert/strict'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Calls } from '../calls/calls.ts'
import type { Node } from '../topology.ts'
import { CallBarrier } from './call-barrier.ts'
import { joinedWindowsOf, type TimeDomain, timeInputsOf } from './domains.ts'
import { reportNotes } from './reports.ts'
import { StepClock } from './step-clock.ts'

/** An input partition of a task, as one domain sees it. */
export interface TimeInput {
  readonly domain: TimeDomain
  readonly node: Node
  /** Null if the task has no partition of the node's topics. The input then acts as an empty partition. */
  readonly topic: string | null
  /** Whether it belongs to a topic of the user, rather than to a repartition topic. */
  readonly isOrigin: boolean
  watermarkMs: number
}

export interface TimeSetup {
  readonly domains: readonly TimeDomain[]
  /** The topics of which the task has a partition; null if no input ever lags, as in the test driver. */
  readonly topics: readonly string[] | null
}

type Gauge = () => number

const noInputs: readonly TimeInput[] = []

/** Carries watermarks from the inputs of a task through its steps. `domains.ts` explains the design. */
export class TaskWatermarks {
  readonly inputs: TimeInput[] = []
  /** False while an instance of an earlier release is in the group. Steps then follow their own records. */
  isEnabled = true
  /** The calls of the asynchronous steps, by step name. */
  readonly calls = new Map<string, Calls>()
  readonly #setup: TimeSetup
  readonly #note: (name: string) => { value: number }
  readonly #clocks = new Map<Node, StepClock>()
  /** The clocks and barriers, upstream first. */
  readonly #stages: { node: Node; settle(): void }[] = []
  readonly #reports: { name: string; note: { value: number }; gauge: Gauge }[] = []
  /** The inputs whose watermarks the current record has yet to advance. */
  #current = noInputs
  #currentMs = -1
  readonly #suspended = new WeakMap<object, { inputs: readonly TimeInput[]; timestampMs: number }>()
  #hasAdvanced = false

  constructor(nodes: readonly Node[], setup: TimeSetup, note: (name: string) => { value: number }) {
    this.#setup = setup
    this.#note = note
    for (const domain of setup.domains)
      this.#connect(
        domain,
        nodes.filter(node => domain.nodes.has(node)),
      )
    this.#stages.sort((a, b) => a.node.id - b.node.id)
    for (const [node, clock] of this.#clocks)
      for (const windows of joinedWindowsOf(node)) this.clockOf(windows).readers.push(clock)
  }

  #connect(domain: TimeDomain, nodes: readonly Node[]): void {
    const outputs = new Map<Node, Gauge>()
    const outputOf = (node: Node): Gauge =>
      getOrInsert(outputs, node, () => {
        if (node.source !== null) return this.#addInputs(domain, node)
        if (node.operator.time === 'delays') {
          const clock = this.clockOf(node)
          return () => clock.outputMs
        }
        const input = lowest(timeInputsOf(node).map(outputOf))
        return node.operator.awaitsCalls ? this.#addBarrier(node, input) : input
      })
    for (const node of nodes) {
      const followed = domain.steps.get(node)
      if (followed !== undefined) this.#addClock(node, lowest(followed.map(outputOf)))
      if (node.sink !== null) this.#addReport(reportNotes.sent(domain, node), outputOf(node))
    }
    const origins = this.originsOf(domain)
    if (origins.length === 0) return
    const times = () => origins.map(({ watermarkMs }) => watermarkMs)
    this.#addReport(reportNotes.newest(domain), () => Math.max(...times()))
    if (domain.writers.length > 0) this.#addReport(reportNotes.read(domain), () => Math.min(...times()))
  }

  #addInputs(domain: TimeDomain, node: Node): Gauge {
    const topics = node.source!.topics.filter(topic => this.#setup.topics?.includes(topic))
    const isOrigin = node.source!.internal === null
    const inputs = (topics.length > 0 ? topics : [null]).map(topic => ({
      domain,
      node,
      topic,
      isOrigin,
      watermarkMs: -1,
    }))
    this.inputs.push(...inputs)
    return lowest(inputs.map(input => () => input.watermarkMs))
  }

  #addBarrier(node: Node, input: Gauge): Gauge {
    const barrier = new CallBarrier(input)
    this.#stages.push({ node, settle: () => barrier.settle(this.calls.get(node.name)!) })
    return () => barrier.outputMs
  }

  #addClock(node: Node, input: Gauge): void {
    const clock = new StepClock(this.#note(node.operator.clockNote ?? `${node.name} time`), {
      stopsAtNewest: node.operator.time === 'follows',
      watermarkMs: () => (this.isEnabled ? input() : null),
      onRecord: () => this.countRecord(),
      onAdvance: () => this.touch(),
    })
    this.#clocks.set(node, clock)
    this.#stages.push({ node, settle: () => clock.settle() })
  }

  #addReport(name: string, gauge: Gauge): void {
    this.#reports.push({ name, note: this.#note(name), gauge })
  }

  clockOf(node: Node): StepClock {
    const clock = this.#clocks.get(node)
    assert(clock !== undefined, `the operator of step ${node.name} must declare that it uses time`)
    return clock
  }

  /** Returns the task's source partitions in a domain. */
  originsOf(domain: TimeDomain): TimeInput[] {
    return this.inputs.filter(input => input.domain === domain && input.isOrigin)
  }

  /** Returns the inputs whose watermarks advance with the records that `node` reads from `topic`. */
  advancedBy(node: Node, topic: string): TimeInput[] {
    const own = this.inputs.filter(input => input.node === node && input.isOrigin)
    if (this.#setup.topics === null) return own.flatMap(({ domain }) => this.originsOf(domain))
    return own.filter(input => input.topic === topic)
  }

  /** Call it before a record is processed. The record has no effect on time until `countRecord`. */
  beginRecord(inputs: readonly TimeInput[], timestampMs: number): void {
    this.#current = inputs
    this.#currentMs = timestampMs
  }

  /** Advances the watermark of the current record's partition to the record's timestamp. */
  countRecord(): void {
    const inputs = this.#current
    for (let i = 0; i < inputs.length; i++) this.advance(inputs[i]!, this.#currentMs)
  }

  /** Remembers the current record, so that it can still be counted when its asynchronous call has finished. */
  suspendRecord(record: object): void {
    this.#suspended.set(record, { inputs: this.#current, timestampMs: this.#currentMs })
  }

  /** Makes a record the current one again, and returns true, if it was suspended. */
  resumeRecord(record: object): boolean {
    const suspended = this.#suspended.get(record)
    if (suspended !== undefined) this.beginRecord(suspended.inputs, suspended.timestampMs)
    return suspended !== undefined
  }

  /** Raises the watermark of an input, and returns whether it was lower. The steps follow in `settle`. */
  advance(input: TimeInput, timeMs: number): boolean {
    if (timeMs <= input.watermarkMs) return false
    input.watermarkMs = timeMs
    this.#hasAdvanced = true
    return true
  }

  /** Makes the next `settle` visit the steps, even if no input has advanced. */
  touch(): void {
    this.#hasAdvanced = true
  }

  /** Ends the current record, if there is one, and lets all steps emit the results that are due. */
  settle(): void {
    this.#current = noInputs
    if (!this.#hasAdvanced) return
    for (const stage of this.#stages) stage.settle()
    this.#hasAdvanced = false
  }

  /**
   * Returns the notes that describe the task's progress now. The inputs of a restarted task begin at −1, but
   * its earlier reports remain true.
   */
  report(): Map<string, number> {
    return new Map(
      this.#reports.map(({ name, note, gauge }) => [
        name,
        Math.max(note.value, this.isEnabled ? gauge() : -1),
      ]),
    )
  }
}

function lowest(gauges: readonly Gauge[]): Gauge {
  return [...new Set(gauges)].reduce((a, b) => () => Math.min(a(), b()))
}
