import { portOr } from '../shared/environment.ts'
import { createTopics, node, supervise } from '../shared/launch.ts'
import { database } from './database.ts'
import { failedOrders, placedOrders } from './events.ts'
import { schema } from './schema.ts'

await createTopics(placedOrders, failedOrders)
await database.transaction(...schema)
await supervise({
  'orders-1': node('microservices/orders.ts', portOr(8094) + 1),
  'orders-2': node('microservices/orders.ts'),
  'relay-1': node('microservices/relay.ts'),
  'relay-2': node('microservices/relay.ts'),
  'billing-1': node('microservices/billing.ts', portOr(8094) + 5),
  'billing-2': node('microservices/billing.ts'),
  payments: node('microservices/payments.ts'),
  customers: node('microservices/customers.ts'),
  overview: node('microservices/overview.ts'),
})
