import { Cluster, GroupConsumer } from '@vivarium/kafka-client'
import { pino } from 'pino'

const log = pino()

/** The first example of the guide to `simulate`, with a logger as a typical dependency. */
export async function runBilling(
  bootstrapServers: string[],
  charge: (key: string, order: string) => Promise<unknown>,
): Promise<void> {
  const cluster = new Cluster({ bootstrapServers })
  const consumer = new GroupConsumer(cluster, { groupId: 'billing', topics: ['orders'], startAt: 'earliest' })
  process.once('SIGTERM', () => consumer.close())
  log.info('started')
  await consumer.eachRecord(({ value, partition, offset }) => charge(`${partition}:${offset}`, `${value}`))
  await cluster.close()
}
