import { subscribe } from 'node:diagnostics_channel'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { isBug } from '@vivarium/platform/internal/base'
import type { MachineAccess } from '@vivarium/simulator'
import { brokerPort, type SimulatedCluster } from '../../../../test-support/src/simulation/cluster.ts'
import type { Scene } from './scene.ts'

// Without a subscriber, clients print a warning whenever the simulated brokers are down.
subscribe('vivarium:kafka-client:warning', () => {})

export const requestTimeoutMs = 4_000
const retryForMs = 8_000
/** A command that has not finished, failed or said what it is waiting for after this time hangs. */
const commandTimeoutMs = 120_000

/** The process of one command, with its connections. */
export interface Tool {
  cluster: Cluster
  admin: Admin
  access: MachineAccess
  target: SimulatedCluster
  /** Prints a warning for the operator. */
  warn(message: string): void
}

export type Result<T> = { isOk: true; value: T } | { isOk: false; reason: string }

export interface CommandOptions {
  /** The arguments of the command, for the journal. */
  subject?: unknown
  /** Whether a failure violates the model, because nothing stands in the command's way. */
  mustSucceed?: boolean
  /** The process of the command is killed when this promise resolves. */
  killAfter?: Promise<void> | undefined
  /** The cluster to connect to, instead of the cluster under test. */
  target?: SimulatedCluster
}

/**
 * Runs a command in a new process, as the command line does. A command may fail with a reason, but it must
 * not hang or fail with a programming error.
 */
export async function command<T>(
  scene: Scene,
  name: string,
  { subject = '', mustSucceed = false, killAfter, target = scene.fleet.inService }: CommandOptions,
  work: (tool: Tool) => Promise<T>,
): Promise<Result<T>> {
  const { world } = scene
  const title = `${name} ${subject}`.trim()
  const machine = world.machine(scene.newHost())
  const access = machine.start()
  const { clock, network, random } = access
  // All commands read the same wall clock, as if the operator ran them on one computer.
  machine.shiftClock(world.age.startMs + Math.floor(world.nowMs) - clock.wallMs())
  const bootstrapServers = target.brokers.map(({ host }) => `${host}:${brokerPort}`)
  const cluster = new Cluster({
    bootstrapServers,
    clock,
    network,
    random,
    requestTimeoutMs,
    retryForMs,
    connectTimeoutMs: 1_000,
  })

  scene.note(`${title} …`)
  const result = await new Promise<Result<T>>(resolve => {
    let obstacle: string | null = null
    const warn = (message: string) => {
      scene.note(`warning: ${message}`)
      if (message.includes(' is waiting for ')) obstacle = message
    }
    clock.after(commandTimeoutMs, () => {
      if (obstacle === null) scene.report(`${title} hangs`)
      else resolve({ isOk: false, reason: `interrupted after the warning: ${obstacle}` })
    })
    void killAfter?.then(() => resolve({ isOk: false, reason: 'killed' }))
    work({ cluster, admin: new Admin(cluster), access, target, warn }).then(
      value => resolve({ isOk: true, value }),
      (error: Error) => {
        if (isBug(error)) scene.report(`${title}: ${error.stack}`)
        resolve({ isOk: false, reason: error.message })
      },
    )
  })
  machine.kill()

  scene.note(`${title}: ${result.isOk ? 'ok' : result.reason}`)
  if (result.isOk) scene.events.add(name)
  else if (mustSucceed) scene.report(`${title} has failed in a healthy cluster: ${result.reason}`)
  return result
}
