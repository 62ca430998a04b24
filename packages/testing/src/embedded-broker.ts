import { writeFile } from 'node:fs/promises'
import { KafkaBroker, readSettings } from '@vivarium/broker'
import type { Property } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import { escaped, type Settings, textOf } from './embedded-server.ts'
import { KafkaDialect, kafkaErrors, kafkaRequests } from './kafka-dialect.ts'
import { Member, type Surroundings, type World } from './member.ts'

/** A coordinator manages either a group or the transactions of a transactional id. */
export type CoordinatedKind = 'group' | 'transaction'

/** A Kafka broker of an embedded cluster. */
export class EmbeddedBroker extends Member {
  /** Ids start at 1. */
  readonly id: number
  readonly port: number
  protected readonly known = { requests: kafkaRequests, errors: kafkaErrors }
  readonly #settings: Settings
  readonly #flags: ReadonlyMap<string, Property>
  #running: KafkaBroker | null = null

  constructor(
    id: number,
    surroundings: Surroundings,
    options: { port: number; settings: Settings; flags: ReadonlyMap<string, Property> },
  ) {
    super(`broker ${id}`, surroundings)
    this.id = id
    this.port = options.port
    this.#settings = options.settings
    this.#flags = options.flags
  }

  /** `host:port` for clients. */
  get address(): string {
    return `127.0.0.1:${this.port}`
  }

  /** Ids of the brokers that this broker considers alive. */
  get knownBrokers(): number[] {
    const brokers = this.isRunning ? this.#running?.metadata.liveBrokers() : undefined
    return brokers?.map(({ id }) => id) ?? []
  }

  /** The partition whose leader coordinates a group or transactional id. */
  coordinatorPartition(kind: CoordinatedKind, id: string): { topic: string; partition: number } {
    if (!this.isRunning || this.#running === null) throw new Error(`${this.name} is not running`)
    const { groups, transactions } = this.#running
    return kind === 'group'
      ? { topic: '__consumer_offsets', partition: groups.partitionFor(id) }
      : { topic: '__transaction_state', partition: transactions.partitionFor(id) }
  }

  protected newDialect(): KafkaDialect {
    return new KafkaDialect()
  }

  protected async run(world: World, onFailure: (error: Error) => void): Promise<KafkaBroker> {
    const { folder } = this
    const file = `${folder}.properties`
    const own = {
      'broker.id': this.id,
      listeners: `PLAINTEXT://${this.address}`,
      'log.dirs': escaped(folder),
    }
    await writeFile(file, textOf({ ...own, ...this.#settings }))
    const settings = await readSettings(nodeDisk, file, [], this.#flags)
    const broker = new KafkaBroker(settings, world, onFailure)
    this.#running = broker
    await broker.start()
    return broker
  }
}
