import {
  type Cluster,
  errorCodes,
  KafkaError,
  ServerError,
  type TransactionalProducer,
} from '@vivarium/kafka-client'
import { transactionStateOf } from '@vivarium/kafka-client/internal'

/** A first start takes a few seconds, while the brokers create the topic of transactions. */
const warnAfterMs = 7_000
const atLeastOnce = "start with guarantee: 'at-least-once', which can count records twice after a crash"

/** Names the likely cause if the start of the producer takes long. The client retries for minutes before it fails. */
export function warnIfSlow(cluster: Cluster, warn: (message: string) => void): Disposable {
  const timer = cluster.clock.after(warnAfterMs, () => {
    const count = cluster.brokers.size
    const cause =
      count < 3
        ? `The cluster has ${count === 1 ? 'one broker' : `${count} brokers`}, and Apache Kafka needs three for transactions by default. Either set transaction.state.log.replication.factor=${count} and transaction.state.log.min.isr=1 on the brokers`
        : `Either ${checkBrokers}`
    warn(`cannot begin transactions yet, and keeps trying. ${cause}, or ${atLeastOnce}`)
  })
  return { [Symbol.dispose]: () => timer.cancel() }
}

/** Starts the producer of an application. If the cluster refuses transactions, the error names both ways out. */
export async function startOrExplain(producer: TransactionalProducer, applicationId: string): Promise<void> {
  const refusal = (problem: string, fix: string, cause?: unknown) =>
    new KafkaError(
      `'${applicationId}' needs transactions for exact results, but ${problem}. Either ${fix}, or ${atLeastOnce}`,
      { cause },
    )
  try {
    await producer.start()
  } catch (error) {
    const fix = fixFor(error, applicationId)
    throw fix === null ? error : refusal(`cannot begin any (${(error as Error).message})`, fix, error)
  }
  if (!transactionStateOf(producer).canCheckMembers) throw refusal('these brokers are too old', upgrade)
}

const checkBrokers =
  'check that enough brokers are running for transaction.state.log.replication.factor and transaction.state.log.min.isr'
const upgrade = 'use brokers with the transactions of Kafka 2.5 or newer'

/** Returns null for an error that has nothing to do with transactions, such as a lost connection. */
function fixFor(error: unknown, applicationId: string): string | null {
  if (!(error instanceof KafkaError)) return null
  if (!(error instanceof ServerError))
    return /do not support transactions/.test(error.message) ? upgrade : null
  switch (error.code) {
    case errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
      return `allow it Write and Describe on the transactional ids with the prefix '${applicationId}-'`
    case errorCodes.COORDINATOR_NOT_AVAILABLE:
      return checkBrokers
    case errorCodes.INVALID_TRANSACTION_TIMEOUT:
      return "raise the brokers' transaction.max.timeout.ms"
    default:
      return error.isRetriable ? null : upgrade
  }
}
