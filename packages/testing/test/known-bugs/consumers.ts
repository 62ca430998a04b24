import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from '@vivarium/kafka-client'
import { Kafka } from '@vivarium/kafkajs'
import { bill, consumerOf, type KnownBug, orders } from './shop.ts'

async function subscribed(brokers: string[]) {
  const consumer = new Kafka({ brokers }).consumer({ groupId: 'billing' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  process.once('SIGTERM', () => consumer.disconnect())
  return consumer
}

export const consumerBugs: Record<string, KnownBug> = {
  'offsets are committed before the work': {
    source: 'https://github.com/PostHog/posthog/pull/43945',
    // The group looks caught up while its records are still being charged.
    mayNeedNoFault: true,
    test: (sim, isFixed) =>
      bill(sim, async (cluster, payments) => {
        const consumer = consumerOf(cluster, { commits: false })
        for (;;) {
          const records = await consumer.poll(1_000)
          if (records.length === 0) continue
          if (!isFixed) await consumer.commit()
          for (const { value } of records) await payments.charge(`${value}`, `${value}`)
          if (isFixed) await consumer.commit()
        }
      }),
  },

  'a handler is not idempotent': {
    source: 'https://github.com/mailgun/kafka-pixy/issues/62',
    test: (sim, isFixed) =>
      bill(sim, (cluster, payments) =>
        consumerOf(cluster).eachRecord(({ value }) =>
          payments.charge(`${value}`, isFixed ? `${value}` : undefined),
        ),
      ),
  },

  'a record is marked as seen before its effect': {
    source: 'https://github.com/eventuate-tram/eventuate-tram-core/issues/48',
    test(sim, isFixed) {
      const seen = sim.wrap('seen', new Set<string>())
      return bill(sim, (cluster, payments) =>
        consumerOf(cluster).eachRecord(async ({ value }) => {
          if (await seen.has(`${value}`)) return
          if (!isFixed) await seen.add(`${value}`)
          await payments.charge(`${value}`, `${value}`)
          if (isFixed) await seen.add(`${value}`)
        }),
      )
    },
  },

  'a table of processed records is not atomic with their effect': {
    source: 'https://www.darshanturakhia.com/blog/kafka-offset-reset-duplicate-payments',
    test(sim, isFixed) {
      const seen = sim.wrap('seen', new Set<string>())
      return bill(sim, (cluster, payments) =>
        consumerOf(cluster).eachRecord(async ({ value }) => {
          if (await seen.has(`${value}`)) return
          await payments.charge(`${value}`, isFixed ? `${value}` : undefined)
          await seen.add(`${value}`)
        }),
      )
    },
  },

  'an idempotency key does not survive a redelivery': {
    source: 'https://github.com/tulios/kafkajs/issues/1046',
    test: (sim, isFixed) =>
      bill(sim, (cluster, payments) =>
        consumerOf(cluster).eachRecord(async ({ value, partition, offset }) => {
          const key = isFixed ? `${partition}:${offset}` : randomUUID()
          const charge = (): Promise<void> =>
            payments.charge(`${value}`, key).catch(() => sleep(100).then(charge))
          await charge()
        }),
      ),
  },

  'a handler is not awaited': {
    source: 'https://github.com/jet/FsKafka/pull/10',
    test: (sim, isFixed) =>
      bill(sim, async (_, payments, brokers) => {
        const consumer = await subscribed(brokers)
        await consumer.run({
          async eachMessage({ message: { value } }) {
            const charged = payments.charge(`${value}`, `${value}`)
            if (isFixed) await charged
          },
        })
      }),
  },

  'concurrent handlers commit past an unfinished record': {
    source: 'https://github.com/SOHU-Co/kafka-node/issues/1138',
    test: (sim, isFixed) =>
      bill(sim, async (cluster, payments) => {
        const consumer = consumerOf(cluster, { commits: false })
        for (;;) {
          const records = await consumer.poll(1_000)
          const work = records.map(async ({ topic, partition, offset, value }) => {
            await payments.charge(`${value}`, `${value}`)
            if (!isFixed && offset === records.at(-1)!.offset)
              await consumer.commit([{ topic, partition, offset: offset + 1 }])
          })
          await Promise.all(work)
          if (isFixed && records.length > 0) await consumer.commit()
        }
      }),
  },

  'a failed record is skipped': {
    source: 'https://github.com/PostHog/posthog/pull/71419',
    test: (sim, isFixed) =>
      bill(sim, (cluster, payments) =>
        consumerOf(cluster).eachRecord(({ value }) =>
          payments.charge(`${value}`, `${value}`).catch(error => {
            console.error(error)
            if (isFixed) throw error
          }),
        ),
      ),
  },

  'a shutdown resolves the rest of a batch': {
    source: 'https://github.com/tulios/kafkajs/issues/18',
    test: (sim, isFixed) =>
      bill(sim, async (_, payments, brokers) => {
        const consumer = await subscribed(brokers)
        await consumer.run({
          eachBatchAutoResolve: !isFixed,
          async eachBatch({ batch, isRunning, resolveOffset }) {
            for (const { value, offset } of batch.messages) {
              if (!isRunning()) break
              await payments.charge(`${value}`, `${value}`)
              resolveOffset(offset)
            }
          },
        })
      }),
  },

  'a crash commits the records that were polled': {
    source: 'https://github.com/robinhood/faust/issues/75',
    test: (sim, isFixed) =>
      bill(sim, async (cluster, payments) => {
        const consumer = consumerOf(cluster)
        try {
          for (;;)
            for (const { value } of await consumer.poll(1_000)) await payments.charge(`${value}`, `${value}`)
        } finally {
          if (!isFixed) await consumer.commit()
          await consumer.close()
        }
      }),
  },

  'records wait in a buffer while their offsets are committed': {
    source: 'https://github.com/apache/kafka/pull/207',
    test: (sim, isFixed) =>
      bill(sim, (cluster, payments) => {
        const buffer: string[] = []
        const flush = () => Promise.all(buffer.splice(0).map(order => payments.charge(order, order)))
        if (!isFixed) setInterval(flush, 200)
        return consumerOf(cluster).eachBatch(async records => {
          buffer.push(...records.map(({ value }) => `${value}`))
          if (isFixed) await flush()
        })
      }),
  },

  'a cache outlives the assignment of its partition': {
    source: 'https://github.com/microsoft/FluidFramework/pull/9404',
    needsNoFault: true,
    async test(sim, isFixed) {
      const row = { count: 0, offset: -1 }
      const database = sim.wrap('database', {
        load: async () => ({ ...row }),
        async save(count: number, offset: number) {
          if (offset > row.offset) Object.assign(row, { count, offset })
        },
      })
      sim.process('counter', { instances: 2 }, async ({ bootstrapServers }) => {
        let cached: typeof row | null = await database.load()
        const onAssigned = () => {
          if (isFixed) cached = null
        }
        await consumerOf(new Cluster({ bootstrapServers }), { onAssigned }).eachRecord(async ({ offset }) => {
          const known = cached ?? (await database.load())
          if (offset <= known.offset) return
          await database.save(known.count + 1, offset)
          cached = { count: known.count + 1, offset }
        })
      })
      await sim.produce('orders', orders)
      await sim.untilCaughtUp('billing')
      assert.equal(row.count, orders.length)
    },
  },
}
