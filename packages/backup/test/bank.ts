// A bank for simulated and real clusters. Tellers write transfers in transactions, and a stream application
// keeps the balances.
import assert from 'node:assert/strict'
import {
  Admin,
  Cluster,
  type ClusterOptions,
  KafkaError,
  TransactionalProducer,
} from '@vivarium/kafka-client'
import { app, text, topic } from '../../streams/src/index.ts'
import { Instance } from '../../streams/src/runtime/instance.ts'
import { StateInMemory } from '../../streams/src/runtime/state-folders.ts'
import { readAll } from '../../test-support/src/simulation/backup-stage.ts'

const formats = { key: text, value: text }

export function createBank(cluster: Cluster): Promise<void> {
  const configs = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01', 'segment.ms': '500' }
  return new Admin(cluster).createTopics([
    { name: 'entries', partitions: 3 },
    { name: 'balances', partitions: 3, configs },
  ])
}

/**
 * Transfers money until `isOpen` returns false. Some transactions are aborted halfway. Resolves to the
 * duration of each commit.
 */
export async function teller(
  options: ClusterOptions,
  transactionalId: string,
  isOpen: () => boolean,
  maxTransferMs = 100,
): Promise<number[]> {
  await using cluster = new Cluster(options)
  const { random, clock } = cluster
  const open = () => new TransactionalProducer(cluster, { transactionalId, transactionTimeoutMs: 10_000 })
  const entry = (amount: number) => ({
    topic: 'entries',
    key: `account-${random.below(12)}`,
    value: String(amount),
  })
  const durations: number[] = []
  for (let producer = open(); isOpen(); ) {
    const amount = 1 + random.below(1_000_000)
    try {
      const startMs = await producer.transaction(async transaction => {
        await transaction.send([entry(-amount)])
        await cluster.pause(random.below(maxTransferMs))
        if (random.below(10) === 0) throw new RangeError('declined')
        await transaction.send([entry(amount)])
        return clock.monotonicMs()
      })
      durations.push(clock.monotonicMs() - startMs)
    } catch (error) {
      if (error instanceof KafkaError) producer = open()
      else if (!(error instanceof RangeError)) throw error
    }
  }
  return durations
}

export async function startBookkeeper(options: ClusterOptions): Promise<Instance> {
  const bank = app('bank')
  bank
    .stream(topic('entries', formats))
    // The repartition topic is purged while a backup copies it.
    .groupBy((_amount, account) => account, text)
    .reduce('sums', (sum, amount) => String(Number(sum) + Number(amount)))
    .toStream()
    .to(topic('balances', formats))
  const settings = {
    ...options,
    guarantee: 'exactly-once',
    sessionTimeout: 6_000,
    onEvent: () => {},
  } as const
  const instance = new Instance(bank.topology, settings, new StateInMemory())
  await instance.start()
  return instance
}

/**
 * Checks that no money is missing, and that the application continues to the exact balances. Returns the
 * number of entries.
 */
export async function audit(options: ClusterOptions): Promise<number> {
  await using cluster = new Cluster(options)
  const entries = await readAll(cluster, 'entries')
  const expected: Record<string, number> = {}
  for (const { key, value } of entries) expected[`${key}`] = (expected[`${key}`] ?? 0) + Number(`${value}`)
  assert.equal(
    Object.values(expected).reduce((sum, one) => sum + one, 0),
    0,
    'a transfer is incomplete',
  )
  // One more entry for each account shows that the application's state is right, too.
  const producer = new TransactionalProducer(cluster, { transactionalId: 'teller-0' })
  await producer.transaction(one =>
    one.send(Object.keys(expected).map(key => ({ topic: 'entries', key, value: '0.5' }))),
  )
  for (const key of Object.keys(expected)) expected[key]! += 0.5
  const bookkeeper = await startBookkeeper(options)
  let found: Record<string, number> = {}
  for (let polls = 0; polls < 400 && !Object.keys(expected).every(key => found[key]! % 1); polls++) {
    await cluster.pause(300)
    found = Object.fromEntries(
      (await readAll(cluster, 'balances')).map(({ key, value }) => [key, Number(`${value}`)]),
    )
  }
  await bookkeeper.close()
  assert.deepEqual(found, expected)
  return entries.length
}
