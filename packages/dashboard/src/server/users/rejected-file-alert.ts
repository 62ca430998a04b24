import { type Cluster, KafkaError, Producer } from '@vivarium/kafka-client'
import { raisedAlerts } from '@vivarium/kafka-client/monitoring'
import { type Log, sleep } from '@vivarium/platform'
import { rejectedUsersAlert, type UsersFile } from './users-file.ts'

const checkMs = 1_000
const renewalMs = 60_000

/**
 * Raises an alert for as long as the users file is rejected, until `signal` aborts. The person who has changed the file
 * may never open the dashboard, and `vivarium doctor` on another machine can learn of the rejection only in this way.
 */
export async function alertWhileRejected(
  users: UsersFile,
  store: Cluster,
  { log, signal }: { log: Log; signal: AbortSignal },
): Promise<void> {
  const { clock } = store
  const producer = new Producer(store, { deliveryTimeoutMs: 10_000 })
  signal.addEventListener('abort', () => producer.stop())
  // Every user of the dashboard who is not restricted sees the summary, so it does not quote the file.
  const summary = 'The dashboard has rejected its users file, so the previous users keep their access'
  let wasRejected = false
  let renewAtMs = 0
  for (; !signal.aborted; await sleep(clock, checkMs, signal)) {
    await users.current()
    const isRejected = users.problem !== null
    const isDue = isRejected !== wasRejected || (isRejected && clock.monotonicMs() >= renewAtMs)
    if (!isDue || signal.aborted) continue
    wasRejected = isRejected
    renewAtMs = clock.monotonicMs() + renewalMs
    const value = { name: rejectedUsersAlert, severity: 'warning', summary, isResolved: !isRejected } as const
    await producer.send({ topic: raisedAlerts, value }).catch(error => {
      if (!(error instanceof KafkaError)) throw error
      if (!signal.aborted) log.warn(`The alert ${rejectedUsersAlert} could not be updated: ${error.message}`)
    })
  }
}
