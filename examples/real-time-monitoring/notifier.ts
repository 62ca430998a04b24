// Posts each alert to the webhook, at least once, and in order for each series.
import { Cluster, GroupConsumer, NonRetriableError } from 'vivarium/kafka'
import { ZooKeeper } from 'vivarium/zookeeper'
import { bootstrapServers, zookeeperConnect } from '../shared/environment.ts'
import { shutdownRequested } from '../shared/shutdown.ts'
import { alerts, undeliverable } from './alerts.ts'
import { openConfig } from './config.ts'

await using zk = await ZooKeeper.connect(zookeeperConnect)
await using config = await openConfig(zk)
await using cluster = new Cluster({ bootstrapServers, clientId: 'notifier', logger: { warn: console.warn } })
const consumer = new GroupConsumer(cluster, {
  groupId: 'service-notifier',
  topics: [alerts],
  // The alerts of an aborted transaction must wake nobody up.
  sessionTimeoutMs: 10_000,
})
void shutdownRequested.then(() => consumer.close({ timeoutMs: 10_000 }))

await consumer.eachRecord(
  async ({ value: alert }, { signal }) => {
    const response = await fetch(config.values.webhook, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(alert),
      signal: AbortSignal.any([signal, AbortSignal.timeout(5_000)]),
    })
    const answer = await response.text()
    // An alert that the webhook rejects for its content must not hold up the later alerts of its series.
    if ([400, 413, 422].includes(response.status))
      throw new NonRetriableError(`the webhook has rejected the alert: ${answer}`)
    if (!response.ok) throw new Error(`the webhook has answered ${response.status}: ${answer}`)
  },
  // While the webhook is down, alerts wait in Kafka.
  { retries: 2, circuitBreaker: true, deadLetters: undeliverable.name },
)
