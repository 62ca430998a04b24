// Consumers of four libraries read the same records during the same failures, with their default settings.
// `TROUBLE=long npm run interop -- trouble` causes all kinds of failures, for realistic durations, and waits
// until all consumers have recovered.

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Admin } from '@vivarium/kafka-client'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { shortLived } from '../../../../packages/test-support/src/java.ts'
import { classpath, program, without } from '../../peers.ts'
import { pathOf, Worker } from '../../programs.ts'
import { Arrivals, Source, waitFor } from './deliveries.ts'

const isLong = process.env.TROUBLE === 'long'
const awayMs = isLong ? 20_000 : 2_000
/** Time for the consumers to catch up. In the short version, consumers other than ours may need more. */
const catchUpTimeoutMs = isLong ? 60_000 : 15_000
/**
 * Delay that is allowed for our consumer after the fastest of the others, because the machine may be busy.
 */
const slackMs = 3_000
const idleMs = 6_000
/** All clients look for new partitions every 5 minutes. */
const newPartitionsMs = 330_000

const ids = [1, 2, 3]
const partitions = 6

type Trouble = (cluster: TestCluster, source: Source, caughtUp: () => Promise<void>) => Promise<void>

const shortTroubles: Readonly<Record<string, Trouble>> = {
  async 'brokers restart gracefully'(cluster) {
    for (const id of ids) {
      await cluster.broker(id).stop()
      await cluster.broker(id).restart()
    }
  },
  async 'one broker is killed'(cluster) {
    await cluster.broker(2).kill()
    await delay(awayMs)
    await cluster.broker(2).restart()
  },
  async 'the coordinator is away'(cluster, source, caughtUp) {
    const { topic, partition } = cluster.broker(1).coordinatorPartition('group', 'Vivarium')
    await source.cluster.refresh([topic])
    const coordinator = cluster.broker(source.cluster.leaderOf(topic, partition)!)
    // This broker leads partitions, too. A record that it has acknowledged but not replicated yet could not
    // be read.
    await source.pause()
    await caughtUp()
    coordinator.pause()
    source.resume()
    await delay(awayMs)
    coordinator.resume()
  },
  async 'the ensemble is away'(cluster) {
    await cluster.server(1).kill()
    await delay(awayMs)
    await cluster.server(1).restart()
  },
  async 'a broker comes back on an empty disk'(cluster) {
    await cluster.broker(3).erase()
    await cluster.broker(3).restart()
  },
  async 'all brokers are killed'(cluster) {
    await Promise.all(ids.map(id => cluster.broker(id).kill()))
    await Promise.all(ids.map(id => cluster.broker(id).restart()))
  },
}

const longTroubles: typeof shortTroubles = {
  ...shortTroubles,
  async 'connections break'(cluster) {
    for (const id of ids) cluster.broker(id).inject('Fetch', { disconnect: true, times: 12 })
  },
  async 'idle connections are closed'(_, source) {
    await source.pause()
    await delay(idleMs * 2)
    source.resume()
  },
  async 'all brokers are away for 45 s'(cluster) {
    await Promise.all(ids.map(id => cluster.broker(id).kill()))
    await delay(45_000)
    await Promise.all(ids.map(id => cluster.broker(id).restart()))
  },
}

/** The command that starts each consumer, without its arguments. */
const commands: Readonly<Record<string, readonly [string, ...string[]]>> = {
  Vivarium: [process.execPath, pathOf('programs/consume.ts'), 'Vivarium'],
  Java: ['java', ...shortLived, '-Xmx128m', '-cp', classpath('apache-3.9'), pathOf('programs/Reader.java')],
  'franz-go': [program('go', 'reader')],
  kafkajs: [process.execPath, pathOf('programs/consume.ts'), 'kafkajs'],
}

/** Starts consumers, each in its own group, and calls `use` when all have begun to read. */
async function withReaders(
  use: (
    servers: TestCluster,
    source: Source,
    readers: ReadonlyMap<string, Arrivals>,
    stop: () => Promise<void>,
  ) => Promise<void>,
): Promise<void> {
  await using parts = new AsyncDisposableStack()
  const brokerSettings = { 'connections.max.idle.ms': idleMs }
  const servers = parts.use(await startCluster({ brokers: 3, brokerSettings }))
  await servers.createTopic('events', { partitions, replicationFactor: 3 })
  const bootstrap = servers.bootstrapServers.join(',')
  const workers = Object.entries(commands).map(([name, [file, ...args]]) => {
    const worker = parts.use(new Worker(file, [...args, bootstrap, 'events', name]))
    return [name, worker] as const
  })
  const readers = new Map(workers.map(([name, worker]) => [name, new Arrivals(worker)]))
  const source = parts.use(new Source(servers.bootstrapServers, 'events', partitions))
  await waitFor(() => [...readers.values()].every(({ times }) => times.size > 0), 60_000)
  await use(servers, source, readers, () => workers[0]![1].stop())
}

/** Compares the longest times that the consumers waited for a record since a moment. */
function compare(
  t: TestContext,
  what: string,
  source: Source,
  readers: ReadonlyMap<string, Arrivals>,
  fromMs: number,
): void {
  const waits = [...readers].map(([name, reader]) => [name, source.longestWaitMs(reader, fromMs)] as const)
  const table = waits.map(([name, ms]) => `${name} ${(ms / 1_000).toFixed(1)} s`).join(', ')
  t.diagnostic(`${what}: ${table}`)
  const [own, ...others] = waits.map(([, ms]) => ms)
  assert.ok(own! <= Math.min(...others) + slackMs, `${what}: ${table}`)
}

const skip = without('go', 'apache-3.9')

test('during failures, a consumer recovers as fast as those of other libraries, and misses and repeats no record', {
  skip,
}, async t => {
  await withReaders(async (servers, source, readers, stop) => {
    const [ours, ...others] = [...readers.values()] as [Arrivals, ...Arrivals[]]
    const isComplete = (reader: Arrivals) => source.missing(reader) === 0
    const haveCaughtUp = () =>
      isComplete(ours) && (isLong ? others.every(isComplete) : others.some(isComplete))
    const caughtUp = () => waitFor(haveCaughtUp, catchUpTimeoutMs)
    for (const [what, cause] of Object.entries(isLong ? longTroubles : shortTroubles)) {
      await caughtUp()
      const fromMs = Date.now()
      await cause(servers, source, caughtUp)
      const before = source.acknowledged
      await waitFor(() => source.acknowledged > before, catchUpTimeoutMs)
      await caughtUp()
      compare(t, what, source, readers, fromMs)
    }
    await source.pause()
    await waitFor(() => [ours, ...others].every(isComplete), catchUpTimeoutMs)
    for (const [name, reader] of readers)
      t.diagnostic(
        `${name}: ${source.missing(reader)} of ${source.acknowledged} records missing, ${reader.repeated} twice`,
      )
    assert.deepEqual([source.missing(ours), ours.repeated], [0, 0])
    await stop()
  })
})

test('a consumer finds added partitions as fast as those of other libraries', {
  skip: isLong ? skip : 'takes 5 minutes: only with TROUBLE=long',
}, async t => {
  await withReaders(async (_, source, readers, stop) => {
    const fromMs = Date.now()
    await new Admin(source.cluster).createPartitions('events', partitions * 2)
    source.partitions = partitions * 2
    await delay(1_000)
    await waitFor(() => [...readers.values()].every(reader => source.missing(reader) === 0), newPartitionsMs)
    compare(t, 'partitions are added', source, readers, fromMs)
    await stop()
  })
})
