import { Actor } from './actor.ts'
import type { Run } from './run.ts'

/** The time between SIGTERM and SIGKILL, as in Kubernetes. */
const graceMs = 30_000
const restartDelayMs = 1_000

/** One instance of a program. Each restart of the instance creates a new process. */
interface Instance {
  readonly program: string
  readonly name: string
  readonly main: (actor: Actor) => unknown
  /**
   * The instance's current process. Only this process is restarted if it fails. During a rolling update, the
   * previous process may still be running.
   */
  current: Actor | null
}

/** Starts processes, and restarts those that fail or that a fault has ended. */
export class Supervisor {
  readonly #run: Run
  readonly #instances = new Map<Actor, Instance>()

  constructor(run: Run) {
    this.#run = run
  }

  async add(program: string, name: string, main: (actor: Actor) => unknown): Promise<void> {
    // Delay the start until the test's pending setup calls have finished, because they may create topics that
    // the program needs.
    do await this.#run.sleep(1)
    while (this.#run.faults.holds > 0)
    this.#start({ program, name, main, current: null }, 'started')
  }

  #start(instance: Instance, verb: string): void {
    const run = this.#run
    const actor = new Actor(run, instance.name, instance.program)
    instance.current = actor
    this.#instances.set(actor, instance)
    run.history.add(actor, 'life', () => `${actor.name} ${verb}`)
    actor.onExit = code => {
      if (code !== 0) void this.#startAgain(this.#release(actor), restartDelayMs)
    }
    actor.enter(async () => {
      try {
        await instance.main(actor)
      } catch (error) {
        actor.crash(error, 'uncaughtException')
      }
      actor.hasReturned = true
    })
  }

  /**
   * Ends the supervision of a process. Returns the instance that the process belongs to, or null if that
   * instance already has a newer process.
   */
  #release(actor: Actor): Instance | null {
    const instance = this.#instances.get(actor)!
    if (instance.current !== actor) return null
    instance.current = null
    return instance
  }

  async #startAgain(instance: Instance | null, delayMs: number): Promise<void> {
    if (instance === null) return
    await this.#run.sleep(delayMs)
    this.#start(instance, 'started again')
  }

  kill(actor: Actor, downMs: number): Promise<void> {
    actor.kill()
    return this.#startAgain(this.#release(actor), downMs)
  }

  async restart(actor: Actor): Promise<void> {
    const instance = this.#release(actor)
    await this.#terminate(actor)
    await this.#startAgain(instance, restartDelayMs)
  }

  /** Starts a second process for an instance before the first one is shut down, as a rolling update does. */
  async replace(actor: Actor, overlapMs: number): Promise<void> {
    await this.#startAgain(this.#release(actor), 0)
    await this.#run.sleep(overlapMs)
    await this.#terminate(actor)
  }

  async #terminate(actor: Actor): Promise<void> {
    actor.signal('SIGTERM')
    for (let waitedMs = 0; !actor.isOver && waitedMs < graceMs; waitedMs += 100) await this.#run.sleep(100)
    actor.exit('SIGKILL')
  }
}
