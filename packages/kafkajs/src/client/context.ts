import type { PartitionOffset } from '@vivarium/kafka-client'
import { createLogger } from '../common/logger.ts'
import type { KafkaConfig, Logger } from '../types/client.ts'

/** Lists every option of `T`: `true` if it has an effect, else the reason why not. */
export type OptionTable<T> = Readonly<Record<keyof T, true | string>>

export const ignoredTimeout = 'requestTimeout applies instead'
export const ignoredInFlightLimit =
  'each broker gets one request with records at a time, and other requests are not queued'

const options: OptionTable<KafkaConfig> = {
  brokers: true,
  clientId: true,
  ssl: true,
  sasl: true,
  socketFactory: true,
  retry: true,
  connectionTimeout: true,
  authenticationTimeout: true,
  requestTimeout: true,
  enforceRequestTimeout: true,
  logLevel: true,
  logCreator: true,
  reauthenticationThreshold: 'connections are replaced after 85% of their session lifetime',
}

/** The state that the producers, consumers and admin clients of one `Kafka` share. */
export class Context {
  readonly config: KafkaConfig
  readonly logger: Logger
  /** Called when a transaction has committed a group's offsets. */
  readonly onTransactionalCommit = new Set<(groupId: string, offsets: readonly PartitionOffset[]) => void>()
  readonly #warnings = new Set<string>()

  constructor(config: KafkaConfig) {
    this.config = { ...config }
    this.logger = createLogger(config.logLevel ?? undefined, config.logCreator ?? undefined)
    this.checkOptions('Kafka', config, options)
  }

  /** Warns of each option that has no effect. */
  checkOptions(subject: string, given: object, table: Readonly<Record<string, true | string>>): void {
    for (const [name, value] of Object.entries(given)) {
      const reason = Object.hasOwn(table, name) ? table[name] : 'kafkajs 2.2 has no such option'
      if (reason !== true && value !== undefined && value !== null)
        this.warnOnce(`The option ${name} of ${subject} has no effect: ${reason}`)
    }
  }

  warnOnce(message: string): void {
    if (this.#warnings.has(message)) return
    this.#warnings.add(message)
    this.logger.warn(message)
  }
}
