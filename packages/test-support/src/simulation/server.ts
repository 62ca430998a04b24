import type { World } from '@vivarium/simulator'

/**
 * Runs the real server code on a simulated machine. The same object represents the server across restarts.
 */
export abstract class SimulatedServer<Server> {
  readonly id: number
  readonly host: string
  /** The error with which the server's process exited, if any. */
  failure: Error | null = null
  protected readonly world: World
  protected readonly lines: string[] = []
  /**
   * The running process; null while the server is down. `server` is undefined until the process has read its
   * settings.
   */
  protected process: { server?: Server; isStarted?: boolean } | null = null

  constructor(id: number, host: string, world: World) {
    this.id = id
    this.host = host
    this.world = world
  }

  get isUp(): boolean {
    return this.process !== null
  }

  /** The last lines that it has logged. */
  get log(): string {
    return this.lines.join('')
  }

  kill(): void {
    this.process = null
    this.world.machine(this.host).kill()
  }

  losePower(): void {
    this.process = null
    this.world.machine(this.host).losePower()
  }
}
