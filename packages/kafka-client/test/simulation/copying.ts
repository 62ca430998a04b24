import type { Program } from '../../../test-support/src/simulation/host.ts'
import { GroupConsumer, TransactionalProducer } from '../../src/index.ts'
import type { VisibleLog } from './logs.ts'
import { copiesTopic } from './site.ts'

const copiedTopic = 'orders'
export const copyingGroup = 'copy'

/** A program that copies records from one topic to another, exactly once. */
export const copying: Program = async process => {
  const { chance } = process.site.world
  await using cluster = process.connect()
  const producer = new TransactionalProducer(cluster, {
    transactionalId: `copies by ${process.address}`,
    transactionTimeoutMs: 3_000,
  })
  await using consumer = new GroupConsumer(cluster, {
    groupId: copyingGroup,
    topics: [copiedTopic],
    commitIntervalMs: 50,
    sessionTimeoutMs: 2_000,
    heartbeatMs: 300,
    rebalanceTimeoutMs: 5_000,
  })
  void process.stopping.then(() => consumer.close())
  await consumer.eachRecord(
    async ({ key, value }) => {
      if (chance.happens(0.05)) await process.pause(chance.between(1, 300))
      if (chance.happens(0.05)) throw new Error('the program has failed')
      const sent = producer.send([{ topic: copiesTopic, key, value }])
      // The transaction includes the record even if the program does not wait for it.
      if (chance.happens(0.5)) await sent
      else sent.catch(() => {})
    },
    { exactlyOnce: producer, retries: 20, retryBackoffMs: 50 },
  )
}

/** Returns the errors in the copies. */
export function wrongCopies(logs: readonly VisibleLog[]): string[] {
  const valuesOf = (name: string) =>
    logs.filter(({ topic }) => topic === name).flatMap(({ values }) => values)
  const copies = new Map<string, number>()
  for (const value of valuesOf(copiesTopic)) copies.set(value, (copies.get(value) ?? 0) + 1)
  return [
    ...valuesOf(copiedTopic)
      .filter(value => !copies.has(value))
      .map(value => `nobody copied ${value}`),
    ...[...copies].filter(([, count]) => count > 1).map(([value]) => `${value} was copied again`),
  ]
}
