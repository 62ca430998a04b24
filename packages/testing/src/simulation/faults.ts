import { crc32 } from 'node:zlib'
import { Chance } from '@vivarium/simulator/internal'
import type { Actor } from './actor.ts'
import { callFaults, type FaultName } from './options.ts'
import { type Plan, type PlannedFault, type Site, siteOf } from './plan.ts'
import type { Run } from './run.ts'
import type { Step } from './step.ts'

/** The time that programs get to recover after a fault has ended. */
const recoveryMs = 5_000

interface Strike {
  readonly run: Run
  readonly actor: Actor
  readonly step: Step
  readonly chance: Chance
  /** Describes the moment of the fault for the timeline: "after it …, and before it …". */
  readonly moment: () => string
  /** Adds the fault to the timeline. */
  readonly tell: (text: () => string) => void
}

/**
 * The implementation of each kind of fault. Each function decides whether and when the interrupted operation
 * (`step`) proceeds, and resolves when the fault is over.
 */
const strikes: Readonly<Record<FaultName, (strike: Strike) => Promise<void>>> = {
  async kill({ run, actor, step, chance, moment, tell }) {
    // In most cases, delay the operation for a while before the kill. If the program forgot to await the
    // operation, the program continues during the delay, and may for example commit the offset of work that
    // the kill then prevents.
    if (step.phase === 'before' && step.name !== 'timer' && chance.happens(0.6))
      await run.sleep(chance.between(10, chance.pick([2_500, 8_000])))
    if (actor.isOver) return
    tell(() => `${actor.name} was killed ${moment()}`)
    await run.supervisor.kill(
      actor,
      chance.happens(0.15) ? outageMs(actor, chance) : chance.between(100, 3_000),
    )
  },

  async restart({ run, actor, step, moment, tell }) {
    tell(() => `${actor.name} got SIGTERM ${moment()}`)
    const restarted = run.supervisor.restart(actor)
    actor.after(0, step.proceed)
    await restarted
  },

  async pause({ run, actor, step, chance, moment, tell }) {
    const ms = outageMs(actor, chance)
    tell(() => `${actor.name} was paused for ${seconds(ms)} ${moment()}`)
    const resume = actor.pause(step.proceed)
    await run.sleep(ms)
    if (!actor.isOver) run.history.add(actor, 'life', () => `${actor.name} resumed`)
    resume()
  },

  async disconnect({ run, actor, step, chance, moment, tell }) {
    const ms = outageMs(actor, chance)
    tell(() => `${actor.name} was cut off from the cluster for ${seconds(ms)} ${moment()}`)
    const healed = run.faults.isolate(actor.machine.host, ms)
    step.proceed()
    await healed
    if (!actor.isOver) run.history.add(actor, 'life', () => `${actor.name} could reach the cluster again`)
  },

  async duplicate({ run, actor, step, chance, moment, tell }) {
    const ms = chance.between(1_000, 15_000)
    tell(
      () => `${actor.name} ran at the same time as its replacement for ${seconds(ms)}, starting ${moment()}`,
    )
    const replaced = run.supervisor.replace(actor, ms)
    step.proceed()
    await replaced
  },

  async failover({ run, actor, step, chance, moment, tell }) {
    const { servers } = run
    const server = servers.all.find(({ machine }) => machine.host === step.server) ?? chance.pick(servers.all)
    const downMs = chance.between(1_000, 10_000)
    tell(() => `${server.name} failed for ${seconds(downMs)} ${moment().replace('it', actor.name)}`)
    servers.isDegraded = true
    // Isolate the server briefly before killing it. Its last writes then reach no follower, so records that
    // were written with acks=1 can be lost.
    const healed = run.faults.isolate(server.machine.host, chance.between(1, 500))
    step.proceed()
    await healed
    server.kill()
    const reportLosses = run.losses.brokerCrashed(server.machine.host, servers)
    await run.sleep(downMs)
    server.start()
    while (!servers.isReady) await run.sleep(500)
    await run.sleep(2_000)
    reportLosses()
    servers.isDegraded = false
  },

  async dropResponse({ actor, step, tell }) {
    tell(() => `${actor.name} ${step.text()}, which took effect, but the response was lost`)
    step.fail!()
  },

  async error({ actor, step, tell }) {
    tell(() => `${actor.name} ${step.text()}, which failed without effect`)
    step.fail!()
  },

  async delay({ run, actor, step, chance, tell }) {
    const ms = chance.between(1_000, chance.pick([5_000, 60_000]))
    const late = step.phase === 'before' ? 'which took effect' : 'whose response came'
    tell(() => `${actor.name} ${step.text()}, ${late} ${seconds(ms)} late`)
    await run.sleep(ms)
    actor.whenRunning(step.proceed)
  },
}

/**
 * Chooses how long a process stays down, paused or disconnected. Most outages exceed the process's session
 * timeout, so that other processes take over the work.
 */
function outageMs({ sessionMs }: Actor, chance: Chance): number {
  return chance.happens(0.2) ? chance.between(200, 5_000) : sessionMs + chance.between(3_000, 15_000)
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`
}

/**
 * Injects the planned faults of a run. Counts the steps (requests, responses and timers) of each program,
 * because a plan locates a fault by such a count, as in "before the third OffsetCommit of billing".
 */
export class Faults {
  readonly sites = new Map<string, Site>()
  readonly struck: PlannedFault[] = []
  /** The number of the test's `withoutFaults` calls in progress. No fault begins while this is above 0. */
  holds = 0
  readonly #run: Run
  readonly #pending: Set<PlannedFault>
  readonly #isolated: string[] = []
  #active = 0
  #calmAtMs = 0

  constructor(run: Run) {
    this.#run = run
    this.#pending = new Set(run.plan.faults)
  }

  /**
   * The time at which all faults are over and programs have had time to recover; Infinity while a fault is
   * active.
   */
  get calmAtMs(): number {
    return this.#active > 0 ? Infinity : this.#calmAtMs
  }

  /** The plan of the run, reduced to the faults that were actually injected. */
  get struckPlan(): Plan {
    const { number, faults } = this.#run.plan
    return { number, faults: faults.filter(fault => this.struck.includes(fault)) }
  }

  /**
   * Counts the step, and injects a fault if one is planned for this step. Returns true if a fault was
   * injected. The caller must then not call `step.proceed`, because the fault decides whether and when the
   * step proceeds.
   */
  strike(actor: Actor, step: Step): boolean {
    if (actor.program === null || this.holds > 0) return false
    const key = siteOf(actor.program, step)
    const site = this.sites.get(key) ?? { count: 0, isWork: step.isWork, faults: this.#faultsAt(step) }
    this.sites.set(key, site)
    site.count++
    for (const fault of this.#pending) {
      if (fault.site !== key || fault.nth > site.count || !site.faults.includes(fault.name)) continue
      if (fault.name === 'failover' && this.#run.servers.isDegraded) continue
      this.#begin(fault, actor, step)
      return true
    }
    return false
  }

  #faultsAt(step: Step): FaultName[] {
    return this.#run.options.faults.filter(
      name => !callFaults.some(fault => fault === name) || step.faults.some(fault => fault === name),
    )
  }

  #begin(fault: PlannedFault, actor: Actor, step: Step): void {
    const run = this.#run
    this.#pending.delete(fault)
    this.struck.push(fault)
    this.#active++
    const moment = () => {
      const { lastWork } = actor
      if (step.isWork && step.phase === 'after')
        return `after it ${step.text()}, and before it got the response`
      if (lastWork === null) return step.isWork ? `before it ${step.text()}` : 'while it was starting'
      return `after it ${lastWork()}${step.isWork ? `, and before it ${step.text()}` : ''}`
    }
    // Each fault has its own random number generator, so that the fault behaves the same when other faults
    // are removed from the plan.
    const chance = new Chance(crc32(`${run.plan.number} ${fault.name} ${fault.site} ${fault.nth}`))
    const tell = (text: () => string) => {
      // The text is computed now, because it must not include a response that arrives after the fault.
      const now = text()
      run.history.add(actor, 'fault', () => now)
    }
    strikes[fault.name]({ run, actor, step, chance, moment, tell }).then(
      () => {
        this.#active--
        this.#calmAtMs = run.world.nowMs + recoveryMs
      },
      error => run.fail(error),
    )
  }

  /** Blocks the network between a host and all servers for some time. */
  async isolate(host: string, ms: number): Promise<void> {
    const { world, servers } = this.#run
    const hosts = servers.all.map(({ machine }) => machine.host)
    const block = (endpoint: string) =>
      world.partition(
        [endpoint],
        hosts.filter(other => other !== endpoint),
        false,
      )
    this.#isolated.push(host)
    block(host)
    await this.#run.sleep(ms)
    this.#isolated.splice(this.#isolated.indexOf(host), 1)
    world.network.heal()
    this.#isolated.forEach(block)
  }
}
