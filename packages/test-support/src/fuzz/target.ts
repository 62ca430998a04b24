import assert from 'node:assert/strict'
import type { Connection } from '@vivarium/platform'
import { healthyDisk, World } from '@vivarium/simulator'
import type { Member } from '../simulation/ensemble.ts'

/** A part of the product that reads untrusted bytes, in its own simulated world. */
export interface Target {
  /** Returns the next input. */
  input(): Buffer
  /** Sends the bytes and waits until they are processed. Rejects if something fails. */
  feed(input: Buffer): Promise<void>
  /** Checks that the target still serves others and has lost no data. */
  finish(): Promise<void>
}

export interface TargetKind {
  /** Number of inputs after which a new target starts with the next seed. */
  inputsPerSeed: number
  /** Share of this target in all inputs. */
  share: number
  /** Memory that the simulated world itself may use during one input. */
  slackBytes: number
  open(seed: number): Promise<Target>
}

/** A world without faults and delays. */
export function calmWorld(seed: number): World {
  const world = new World(seed)
  world.network.faults = { latencyMs: [0.1, 0.1], stallRate: 0, resetRate: 0 }
  return world
}

export function calmDisk(world: World, host: string): void {
  world.machine(host).disk.faults = { ...healthyDisk, latencyMs: [0.01, 0.01], stallRate: 0 }
}

/** Asserts that every process still runs. */
export function expectUp(members: readonly Member[]): void {
  for (const member of members) assert.ok(member.isUp, `server ${member.id} ended:\n${member.log}`)
}

/** A connection that can be opened again after the other side has closed it. */
export class Caller {
  readonly #world: World
  readonly #address: { host: string; port: number }
  readonly #network
  #connection: Connection | null = null
  #received: Buffer[] = []

  constructor(world: World, from: string, address: { host: string; port: number }) {
    this.#world = world
    this.#address = address
    this.#network = world.machine(from).start().network
  }

  get isOpen(): boolean {
    return this.#connection !== null
  }

  /** Returns the bytes that arrived since the last call. */
  take(): Buffer {
    return Buffer.concat(this.#received.splice(0))
  }

  async open(): Promise<void> {
    this.close()
    this.#received = []
    this.#network.connect(this.#address, { timeoutMs: 1_000 }).then(
      connection => {
        this.#connection = connection
        connection.onData = chunk => {
          this.#received.push(chunk)
          if (this.#received.length > 1_000) this.#received.shift()
        }
        connection.onClose = () => {
          if (this.#connection === connection) this.#connection = null
        }
      },
      () => {},
    )
    await this.#world.pass(0.5)
  }

  async say(bytes: Buffer): Promise<void> {
    this.#connection?.write(bytes)
    await this.#world.pass(0.5)
  }

  close(): void {
    this.#connection?.destroy()
    this.#connection = null
  }
}
