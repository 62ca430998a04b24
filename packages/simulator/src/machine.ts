import type { Clock, Disk, Network, Random } from '@vivarium/platform'
import type { AgedClock, ChargingClock } from '@vivarium/platform/internal/base'
import type { Age } from './age.ts'
import type { Chance } from './chance.ts'
import { SimulatedDisk } from './disk.ts'
import type { SimulatedNetwork } from './network.ts'
import { Processor } from './processor.ts'
import type { Timeline } from './timeline.ts'

/** The lifetime of a process. Its timers and callbacks do not run after it has exited. */
export class ProcessLifetime {
  readonly processor: Processor
  readonly #timeline: Timeline
  readonly #onEnd: (() => void)[] = []
  /** @internal Called before the process handles a timer or input. */
  onWake: (() => void) | null = null
  #isOver = false
  /** Timers and input that wait while the process is frozen; null while it runs. */
  #deferred: { timers: (() => void)[]; input: (() => void)[] } | null = null

  constructor(timeline: Timeline) {
    this.#timeline = timeline
    this.processor = new Processor(timeline)
  }

  get isOver(): boolean {
    return this.#isOver
  }

  after(delayMs: number, task: () => void): () => void {
    let isCancelled = false
    const run = () => {
      if (this.#isOver || isCancelled) return
      this.onWake?.()
      if (this.#deferred === null) task()
      else this.#deferred.timers.push(run)
    }
    const { processor } = this
    // A task without delay belongs to the next turn, however long the current turn lasts.
    const aheadMs = delayMs > 0 ? processor.nowMs - this.#timeline.nowMs : 0
    const cancel = this.#timeline.after(aheadMs + delayMs, () => processor.run(run))
    return () => {
      isCancelled = true
      cancel()
    }
  }

  /** Handles input immediately, or when the process is no longer busy or frozen. */
  handle(task: () => void): void {
    this.processor.run(() => {
      this.onWake?.()
      if (this.#deferred === null) task()
      else this.#deferred.input.push(task)
    })
  }

  freeze(): void {
    this.#deferred ??= { timers: [], input: [] }
  }

  /** As in Node, overdue timers run before the input that has arrived meanwhile. */
  thaw(): void {
    const { timers = [], input = [] } = this.#deferred ?? {}
    this.#deferred = null
    for (const task of [...timers, ...input]) task()
  }

  onEnd(task: () => void): void {
    this.#onEnd.push(task)
  }

  end(): void {
    this.#isOver = true
    this.#deferred = null
    for (const task of this.#onEnd.splice(0)) task()
  }
}

/** The interfaces through which a program uses its machine. */
export interface MachineAccess {
  clock: Clock
  disk: Disk
  network: Network
  random: Random
}

/** Linux gives each boot an id, which shows a program that the machine was down. */
const bootIdFile = '/proc/sys/kernel/random/boot_id'

/** A simulated computer with an address, a disk, and at most one running process. */
export class Machine {
  readonly host: string
  readonly disk: SimulatedDisk
  readonly #timeline: Timeline
  readonly #network: SimulatedNetwork
  readonly #chance: Chance
  readonly #age: Age
  #life: ProcessLifetime | null = null
  /** Clock skew: each machine's wall clock has its own offset. */
  #clockOffsetMs: number
  #isBooted = false
  #boots = 0
  /** The longest turn of the processes that have ended. */
  #longestTurnMs = 0

  constructor(
    host: string,
    world: { timeline: Timeline; network: SimulatedNetwork; chance: Chance; age: Age },
  ) {
    this.host = host
    this.#timeline = world.timeline
    this.#network = world.network
    this.#chance = world.chance
    this.#age = world.age
    this.disk = new SimulatedDisk(world.chance)
    this.#clockOffsetMs = world.chance.between(-5_000, 5_000)
  }

  get isUp(): boolean {
    return this.#life !== null
  }

  /** The longest turn of the event loop in any process so far, by the work that its program has declared. */
  get longestTurnMs(): number {
    return Math.max(this.#longestTurnMs, this.#life?.processor.longestTurnMs ?? 0)
  }

  /** Starts a process, and returns its interfaces to the machine. */
  start(): MachineAccess {
    const life = new ProcessLifetime(this.#timeline)
    life.onEnd(() => {
      this.#longestTurnMs = Math.max(this.#longestTurnMs, life.processor.longestTurnMs)
    })
    this.#life = life
    const chance = this.#chance
    if (!this.#isBooted) this.disk.install(bootIdFile, `${this.host}, boot ${++this.#boots}`)
    this.#isBooted = true
    const clock = this.#clockOf(life)
    return {
      clock,
      disk: this.disk.accessFor(life, clock.wallMs),
      network: this.#network.accessFor(this.host, life),
      random: { below: bound => chance.below(bound), bytes: count => chance.bytes(count) },
    }
  }

  /**
   * @internal Calls `listener` whenever the running process handles an event, so that its CPU time can be
   * measured.
   */
  onWake(listener: () => void): void {
    if (this.#life !== null) this.#life.onWake = listener
  }

  /**
   * Kills the process, as kill -9 does. The operating system keeps written data and closes the connections.
   */
  kill(): void {
    this.#life?.end()
    this.#life = null
    this.#network.processEnded(this.host)
  }

  /**
   * Stops the process, as SIGSTOP does. The operating system still accepts its connections and their data.
   */
  freeze(): void {
    this.#life?.freeze()
  }

  thaw(): void {
    this.#life?.thaw()
  }

  /** Sets the wall clock forwards or backwards. */
  shiftClock(ms: number): void {
    this.#clockOffsetMs += ms
  }

  /** Cuts the power. Connections are not closed, and data that was not synced may be lost. */
  losePower(): void {
    this.#life?.end()
    this.#life = null
    this.#isBooted = false
    this.#network.powerLost(this.host)
    this.disk.loseUnsyncedData()
  }

  #clockOf(life: ProcessLifetime): ChargingClock & AgedClock {
    const { processor } = life
    const { startMs, uptimeMs, headroom } = this.#age
    return {
      headroom,
      wallMs: () => startMs + Math.floor(processor.nowMs) + this.#clockOffsetMs,
      monotonicMs: () => uptimeMs + processor.nowMs,
      charge: durationMs => processor.charge(durationMs),
      soon: task => void life.after(0, task),
      after: (delayMs, task) => ({ cancel: life.after(delayMs, task) }),
      every: (intervalMs, task) => {
        let cancel = () => {}
        const plan = () => {
          cancel = life.after(intervalMs, () => {
            plan()
            task()
          })
        }
        plan()
        return { cancel: () => cancel() }
      },
    }
  }
}
