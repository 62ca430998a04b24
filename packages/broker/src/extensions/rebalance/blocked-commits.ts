import { commandToGoOnWithout } from '@vivarium/kafka-protocol/internal'
import type { Log, Timer } from '@vivarium/platform'
import { brokersTopics } from '../../metadata/internal-topics.ts'
import { minInSyncReplicas } from '../../metadata/min-isr.ts'
import type { RebalanceHost } from './host.ts'

/** Brokers that merely start or stop one after another take less time. */
const delayMs = 10_000

/**
 * Logs how to end the outage if the brokers' own topics refuse writes because other brokers are down. The controller
 * never lowers their protection by itself, because the absent brokers may return, and the remaining disk may fail.
 */
export class BlockedCommits {
  readonly #broker: RebalanceHost
  readonly #log: Log
  /** The absent brokers as of the last metadata, as text. */
  #absent = ''
  #timer: Timer | null = null
  #stopListening: (() => void) | null = null

  constructor(broker: RebalanceHost, log: Log) {
    this.#broker = broker
    this.#log = log
  }

  start(): void {
    this.#stopListening = this.#broker.metadata.onUpdate(() => this.#check())
  }

  stop(): void {
    this.#stopListening?.()
    this.#timer?.cancel()
  }

  #check(): void {
    const absent = this.#broker.controller.isActive ? this.#blockingBrokers() : []
    if (absent.join() === this.#absent) return
    this.#absent = absent.join()
    this.#timer?.cancel()
    if (absent.length === 0) return
    this.#timer = this.#broker.clock.after(delayMs, () =>
      this.#log.warn(
        `Groups cannot commit, because too few replicas of the internal topics are running. Fix: start broker ${absent.join(' and ')}. If they are gone for good, run ${commandToGoOnWithout(absent)}`,
      ),
    )
  }

  #blockingBrokers(): number[] {
    const { metadata } = this.#broker
    const blocking = new Set<number>()
    for (const topic of brokersTopics.keys())
      for (const { replicas } of metadata.topic(topic)?.partitions.values() ?? []) {
        const absent = replicas.filter(id => !metadata.isAlive(id))
        const minIsr = minInSyncReplicas(this.#broker, topic, replicas.length)
        const running = replicas.length - absent.length
        if (running > 0 && running < minIsr) for (const id of absent) blocking.add(id)
      }
    return [...blocking].sort((a, b) => a - b)
  }
}
