import { pushTo } from '@vivarium/platform/internal/base'
import type { Handler, Node, StepTime } from '../step.ts'
import type { Ending } from './endings.ts'
import type { Held } from './held.ts'
import type { Probe } from './probe.ts'
import type { StepClock } from './step-clock.ts'
import type { TaskWatermarks } from './task-watermarks.ts'

/** The services that only the task itself can give, because they change its current record or its counters. */
interface TaskParts extends Pick<StepTime, 'resume' | 'addClockTimer'> {
  /** Counts a late record. `isTaken` tells whether a late stream has received it. */
  countLate(node: Node, windows: number, isTaken: boolean): void
}

/** Gives the steps of one task their clocks and probes, and keeps track of their waiting and late records. */
export class TimeServices implements StepTime {
  inputTimeMs = Number.POSITIVE_INFINITY
  caughtUpUntilMs = (_topics: readonly string[]) => -1
  readonly resume: StepTime['resume']
  readonly addClockTimer: StepTime['addClockTimer']
  /** The records that wait in front of steps, earlier steps first. */
  readonly rooms: Held[] = []
  readonly endings = new Map<Node, Ending>()
  readonly #watermarks: TaskWatermarks
  readonly #task: TaskParts
  readonly #lateHandlers = new Map<Node, { inputs: readonly number[]; handler: Handler }[]>()

  constructor(watermarks: TaskWatermarks, task: TaskParts) {
    this.#watermarks = watermarks
    this.#task = task
    this.resume = task.resume
    this.addClockTimer = task.addClockTimer
  }

  get isHeld(): boolean {
    return this.#watermarks.isHeld
  }

  clock(node: Node): StepClock {
    return this.#watermarks.clockOf(node)
  }

  probe(node: Node): Probe | undefined {
    return this.#watermarks.probes.get(node)
  }

  arrivalMs(node: Node): number {
    return this.#watermarks.arrivalMsOf(node)
  }

  hold(node: Node, room: Held): void {
    this.rooms.unshift(room)
    this.#watermarks.held.set(node, room)
  }

  isHolding(node: Node): boolean {
    return Number.isFinite(this.#watermarks.held.get(node)?.earliestMs)
  }

  mayHold(node: Node): boolean {
    return this.#watermarks.held.get(node)?.isFinished !== true
  }

  dropLate(node: Node, key: unknown, value: unknown, windows = 1, input = 0): void {
    const takers = this.#lateHandlers.get(node)?.filter(({ inputs }) => inputs.includes(input)) ?? []
    this.#task.countLate(node, windows, takers.length > 0)
    for (const { handler } of takers) handler(key, value, null)
  }

  countLate(node: Node): void {
    this.#task.countLate(node, 1, false)
  }

  onEnd(node: Node, ending: Ending): void {
    this.endings.set(node, ending)
  }

  onLate(node: Node, handler: Handler, inputs: readonly number[] = [0]): void {
    pushTo(this.#lateHandlers, node, { inputs, handler })
  }
}
