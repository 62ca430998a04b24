// Charges and invoices each order. The instances form a consumer group, and share the partitions.
import { createServer } from 'node:http'
import { Cluster, GroupConsumer, NonRetriableError } from 'vivarium/kafka'
import { bootstrapServers } from '../shared/environment.ts'
import { shutdownRequested } from '../shared/shutdown.ts'
import { database } from './database.ts'
import { connect, put } from './discovery.ts'
import { failedOrders, type Order, placedOrders } from './events.ts'
import { sql } from './sql.ts'

await using zk = await connect()
await using cluster = new Cluster({ bootstrapServers, clientId: 'billing', logger: { warn: console.warn } })
const consumer = new GroupConsumer(cluster, {
  groupId: 'shop-billing',
  topics: [placedOrders],
  sessionTimeoutMs: 10_000,
})
void shutdownRequested.then(() => consumer.close({ timeoutMs: 10_000 }))

// The probes do no I/O, and stay green while a dependency is down, because a restart would not cure that.
await using probes = createServer(({ url }, response) => {
  const { isAlive, isReady, reason } = consumer.health
  const isWell = new Map([
    ['/live', isAlive],
    ['/ready', isReady],
  ]).get(url ?? '')
  response.writeHead(isWell === undefined ? 404 : isWell ? 200 : 503).end(reason ?? '')
})
probes.listen(
  Number(process.argv[2] ?? process.env.SERVICE_PORT ?? 0),
  process.env.SERVICE_HOST ?? '127.0.0.1',
)

await consumer.eachRecord(({ value }) => bill(value), {
  // Each order has its id as the key, so a slow or failing one delays no other.
  orderBy: 'key',
  retries: 2,
  // While the payment service or the database is down, orders wait instead of becoming dead letters.
  circuitBreaker: true,
  deadLetters: failedOrders.name,
})

/** An order can arrive twice, so both steps use its id as their idempotency key. */
async function bill(order: Order | null): Promise<void> {
  if (order === null) throw new NonRetriableError('the record has no value')
  const { id, card, total } = order
  const charge = await put(zk, 'payments', `/charges/${encodeURIComponent(id)}`, { card, amount: total })
  if (charge.status === 422) throw new NonRetriableError(`the charge was refused: ${charge.text}`)
  // A rate limit or an expired credential is not the order's fault.
  if (!charge.ok) throw new Error(`payments has answered ${charge.status}: ${charge.text}`)
  await database.query(sql`INSERT INTO invoices VALUES (${id}, ${total}) ON CONFLICT DO NOTHING`)
}
