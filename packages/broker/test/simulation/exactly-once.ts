import assert from 'node:assert/strict'
import { errorCode } from '@vivarium/kafka-protocol'
import { anomaliesOf } from '../../../test-support/src/anomalies.ts'
import {
  during,
  type SimulatedCluster,
  start,
  withoutSyncs,
} from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { isWhole } from './replicas.ts'
import {
  CommittedReader,
  generations,
  partitions,
  TransactionalWriter,
  topic,
} from './transactional-clients.ts'

export const episodes = ['delayed requests', 'power loss of all machines', 'idle weeks'] as const
type Episode = (typeof episodes)[number]

export const exactlyOnceSettings = {
  'transaction.state.log.num.partitions': 2,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500,
  'transaction.remove.expired.transaction.cleanup.interval.ms': 500,
  'producer.id.expiration.check.interval.ms': 500,
  'log.initial.task.delay.ms': 500,
  'offsets.retention.minutes': 100_000_000,
  // A broker cannot detect a delayed request if the coordinator has moved away and back
  // (docs/concepts/exactly-once.md).
  'auto.leader.rebalance.enable': 'false',
  ...withoutSyncs,
}
const maxDelayMs = 60
const weekMs = 7 * 24 * 3_600_000

/**
 * Clients of four generations write transactions to a topic that alone has `flush.messages=1`, through random
 * episodes. The history must have no anomaly, every acknowledged commit must keep its offset, and every last
 * stable offset must reach the end of its log.
 */
export async function runExactlyOnce(
  cluster: SimulatedCluster,
  events: Set<string>,
  plan: readonly Episode[] = Array.from({ length: 5 }, () => cluster.world.chance.pick(episodes)),
): Promise<{ problems: string[]; acknowledged: number }> {
  const { world, brokers, ensemble } = cluster
  const { chance, network } = world
  await start(cluster)
  const config = { 'flush.messages': '1', 'retention.ms': '-1' }
  const administrator = new Administrator('10.0.4.1', cluster, events)
  await during(world, 'the topic is there', administrator.create(topic, partitions.length, 3, config))
  const hosts = ['10.0.5.1', '10.0.5.2', '10.0.5.3', '10.0.5.4']
  const writers = (Object.keys(generations) as (keyof typeof generations)[]).map(
    (generation, i) => new TransactionalWriter(generation, hosts[i]!, cluster),
  )
  const readers = ['10.0.5.10', '10.0.5.11'].map(host => new CommittedReader('reader', host, cluster))
  const writing = Promise.all(writers.map(writer => writer.run()))
  const reading = readers[0]!.run()
  const committing = new Set<TransactionalWriter>()
  for (const writer of writers) writer.onCommit = () => committing.add(writer)
  const untilCommits = (count: number) => {
    committing.clear()
    return world.until(`${count} writers have committed`, 60_000, () => committing.size >= count)
  }
  const logs = () =>
    brokers.flatMap(({ broker }) => [...(broker?.replicas.partitions() ?? [])].map(({ log }) => log))
  const untilStable = () =>
    world.until(
      'every last stable offset is at the end of its log',
      60_000,
      () => isWhole(cluster) && logs().every(log => log.lastStableOffset === log.logEndOffset),
    )

  const play: Record<Episode, () => Promise<void>> = {
    'delayed requests': async () => {
      await world.until('every replica is in sync', 60_000, () => isWhole(cluster))
      for (const host of hosts) network.delayRequestsOf(host, { rate: 0.1, maxMs: maxDelayMs })
      await world.pass(1_500)
      network.heal()
      await world.pass(2 * maxDelayMs)
    },
    'power loss of all machines': async () => {
      await untilCommits(1)
      if (chance.happens(0.6)) await world.pass(chance.below(20))
      const machines = [...brokers, ...ensemble.members]
      for (const machine of machines) machine.losePower()
      await world.pass(chance.below(500))
      for (const machine of machines) machine.boot()
    },
    'idle weeks': async () => {
      for (const writer of writers) writer.isIdle = true
      await world.pass(200)
      await untilStable()
      // Expiration and retention use the wall clock, which can jump. Weeks of heartbeats would take hours to
      // simulate.
      const idleMs = chance.between(2, 6) * weekMs
      for (const host of [...hosts, ...brokers.map(({ host }) => host)])
        world.machine(host).shiftClock(idleMs)
      await world.pass(1_200)
      for (const writer of writers) writer.isIdle = false
      await untilCommits(writers.length)
      assert.ok(writers.some(({ fatalErrors }) => fatalErrors.has(errorCode.INVALID_PRODUCER_ID_MAPPING)))
    },
  }
  for (const episode of plan) {
    await untilCommits(writers.length)
    events.add(episode)
    await play[episode]()
  }

  await untilCommits(writers.length)
  for (const writer of writers) writer.stop()
  await during(world, 'the writers have stopped', writing)
  await untilStable()
  const offsets = await during(
    world,
    'the offsets are read',
    Promise.all(writers.map(one => one.checkOffset())),
  )
  const allReading = Promise.all([reading, readers[1]!.run()])
  const ends = logs().filter(log => log.topic === topic)
  await world.until('the readers are at the end', 60_000, () =>
    readers.every(({ positions }) => ends.every(log => positions[log.partition] === log.logEndOffset)),
  )
  for (const reader of readers) reader.stop()
  await during(world, 'the readers have stopped', allReading)

  const producers = writers.map(({ transactions }) => transactions)
  const problems = anomaliesOf({ producers, consumers: readers.map(({ polled }) => polled) })
  const visible = new Set(readers[1]!.polled.map(({ value }) => value))
  for (const [i, { name, transactions, problems: own }] of writers.entries()) {
    const last = transactions.findLastIndex(({ writes }) => visible.has(writes[0]!.value))
    if (last !== offsets[i])
      problems.push(`${name} has the offset ${offsets[i]}, but its last visible transaction is ${last}`)
    problems.push(...own)
  }
  for (const { id, log } of brokers)
    if (log.includes('hanging transaction of')) problems.push(`broker ${id} has found a hanging transaction`)
  return { problems, acknowledged: producers.flat().filter(({ outcome }) => outcome === 'committed').length }
}
