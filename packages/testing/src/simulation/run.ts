import { type SchemaRegistry, schemasInMemory } from '@vivarium/kafka-client/internal'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { World } from '@vivarium/simulator/internal'
import { Actor, context, realGlobal } from './actor.ts'
import { Faults } from './faults.ts'
import { HttpServices } from './http/services.ts'
import { InstanceDisk } from './instance-disk.ts'
import type { CheckedOptions } from './options.ts'
import type { Plan } from './plan.ts'
import { RealWork } from './real-work.ts'
import { Servers } from './servers.ts'
import { Supervisor } from './supervisor.ts'
import { History } from './timeline/history.ts'
import { Losses } from './timeline/losses.ts'

/** The maximum simulated time that a test may spend waiting for anything other than a method of `sim`. */
const idleLimitMs = 15 * 60_000
const startLimitMs = 60_000

/** One execution of the test function, with its own simulated cluster, network and clock. */
export class Run {
  readonly options: CheckedOptions
  readonly plan: Plan
  readonly world: World
  readonly servers: Servers
  readonly faults: Faults
  readonly history = new History()
  readonly supervisor = new Supervisor(this)
  readonly http = new HttpServices()
  readonly schemas: SchemaRegistry = schemasInMemory()
  readonly realWork = new RealWork()
  readonly losses = new Losses()
  /**
   * The last lines that the programs have printed in the first run. An error that is logged there often
   * explains a failure.
   */
  readonly lastOutput: string[] = []
  /** Tasks that release real resources. They run outside the simulation when the run has ended. */
  readonly cleanups: (() => unknown)[] = []
  readonly actors: Actor[] = []
  /** The actors that have run since the last turn of the real event loop. */
  readonly active = new Set<Actor>()
  /**
   * The first error of the run. `isRefusal` means that the code did something that cannot be simulated, such
   * as opening a real socket, so the error is not reported as a bug in the program.
   */
  failure: { error: unknown; isRefusal: boolean } | null = null
  /**
   * Whether a file operation that was not intercepted may be pending, such as a read for `import()`.
   * Simulated time does not advance while this is true.
   */
  isReadingFiles = false
  /**
   * Whether some program was passed to `sim.process` as a function. The processes of such a program share
   * their modules.
   */
  sharesModules = false
  /**
   * The number of pending calls such as `sim.until`. They have their own timeouts, so `idleLimitMs` does not
   * apply while one is pending.
   */
  waits = 0
  readonly #disks = new Map<string, InstanceDisk>()
  #isOver = false

  constructor(options: CheckedOptions, plan: Plan) {
    this.options = options
    this.plan = plan
    this.world = new World(plan.number)
    this.servers = new Servers(this.world, options, {
      onFailure: error => this.fail(error),
      onLog: message => this.losses.readServerLog(message),
    })
    this.faults = new Faults(this)
  }

  /** The actor that runs the test's function. */
  get test(): Actor {
    return this.actors[0]!
  }

  diskOf(instance: string): InstanceDisk {
    return getOrInsert(this.#disks, instance, () => new InstanceDisk())
  }

  /** Ends the run because a program or the test does something that cannot be simulated. */
  refuse(error: Error): void {
    if (!this.#isOver) this.failure = { error, isRefusal: true }
    this.#stop()
  }

  fail(error: unknown): void {
    if (!this.#isOver) this.failure = { error, isRefusal: false }
    this.#stop()
  }

  #stop(): void {
    this.#isOver = true
  }

  /** Waits for `ms` of simulated time. For use by the simulator itself, not by programs. */
  sleep(ms: number): Promise<void> {
    return new Promise(resolve => this.world.timeline.after(ms, resolve))
  }

  /** Starts the cluster, and then runs the test until it ends or something fails. */
  async execute(test: (actor: Actor) => unknown): Promise<void> {
    await context.run({ run: this }, async () => {
      this.#direct(test).catch(error => this.fail(error))
      while (!this.#isOver) {
        await this.#advance()
        while (this.realWork.isPending) await this.realWork.finished
      }
      for (const actor of this.actors) actor.kill()
      // Killing the actors rejects their pending calls. Wait one turn of the event loop, so that Node reports
      // any unhandled rejections while they are still intercepted.
      await new Promise(resolve => setImmediate(resolve))
    })
    for (const cleanup of this.cleanups) await cleanup()
    for (const disk of this.#disks.values()) disk.delete()
  }

  async #direct(test: (actor: Actor) => unknown): Promise<void> {
    for (const server of this.servers.all) server.start()
    while (!this.servers.isReady) {
      if (this.world.nowMs > startLimitMs)
        throw new Error('the simulated cluster did not start. Check brokerSettings and serverSettings')
      await this.sleep(20)
    }
    this.history.startMs = this.world.nowMs
    const actor = new Actor(this, 'the test', null)
    // The run ends in a separate event, so that unhandled rejections which Node is about to report still fail
    // the run.
    const end = () => this.world.timeline.after(0, () => this.#stop())
    actor.call(async () => test(actor)).then(end, error => this.fail(error))
    for (let idleMs = 0; idleMs < idleLimitMs; idleMs = this.waits > 0 ? 0 : idleMs + 1_000)
      await this.sleep(1_000)
    throw new Error(
      `the test has waited for ${idleLimitMs / 60_000} simulated minutes. Wait with sim.until, or let more time pass with sim.elapse`,
    )
  }

  /**
   * Runs simulator events until one of them has run an actor's code. The next call of this method begins with
   * a turn of the real event loop, in which Node finishes that actor's `nextTick` callbacks and reports its
   * unhandled rejections.
   */
  #advance(): Promise<void> {
    const { exitCode } = process
    let hasTurned = false
    const finishTurn = () => {
      hasTurned = true
      if (this.isReadingFiles)
        this.isReadingFiles = realGlobal.process
          .getActiveResourcesInfo()
          .some(type => /^(FS|Close)Req/.test(type))
      if (this.isReadingFiles) return
      const actors = [...this.active]
      this.active.clear()
      for (const actor of actors) actor.exitIfIdle()
    }
    const isEnough = () => {
      // Assignments to `process.exitCode` cannot be intercepted. If the value has changed, give it to the
      // actors that have just run, and restore the test runner's value.
      if (process.exitCode !== exitCode && this.active.size > 0) {
        for (const actor of this.active) actor.exitCode = Number(process.exitCode ?? 0)
        process.exitCode = exitCode
      }
      if (!hasTurned) finishTurn()
      return this.#isOver || this.isReadingFiles || this.realWork.isPending || this.active.size > 0
    }
    return this.world.timeline.run(Infinity, isEnough)
  }
}
