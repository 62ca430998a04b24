import type { World } from '@vivarium/simulator'

/** A real server on a simulated machine, through all its restarts. */
export abstract class SimulatedServer<Server> {
  readonly id: number
  readonly host: string
  /** The error with which its process exited, if any. */
  failure: Error | null = null
  protected readonly world: World
  protected readonly lines: string[] = []
  /** null while it is down. A process has no server until it has read its settings. */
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
