import { errorCode } from '@vivarium/kafka-protocol'
import {
  during,
  type SimulatedBroker,
  type SimulatedCluster,
  start,
} from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { isWhole } from './replicas.ts'

/** With one batch per fetch, catching up takes a while. */
export const rollingRestartSettings = { 'replica.fetch.max.bytes': 100, 'message.max.bytes': 2_000 }
const partitions = [0, 1, 2]

export const isReady = ({ broker }: SimulatedBroker) => broker?.notReadyBecause().length === 0

/**
 * Restarts each broker in turn while a client writes. Either of two safeguards must keep
 * `min.insync.replicas` on its own: waiting for readiness before the next broker is killed, or the graceful
 * shutdown of the next broker.
 */
export async function runRollingRestart(cluster: SimulatedCluster) {
  const { world, brokers } = cluster
  await start(cluster)
  const client = new Administrator('10.0.4.1', cluster, new Set())
  await during(world, 'the topic is there', client.create('orders', partitions.length, 3, {}))
  await world.until('all are in sync', 10_000, () => isWhole(cluster))
  const problems = new Set<string>()
  let acknowledged = 0
  let isOver = false
  const writers = partitions.map(async index => {
    while (!isOver) {
      const leader = await client.leader('orders', index)
      const code = leader === null ? null : await client.write(leader.id, 'orders', index, 'x')
      if (code === errorCode.NONE) acknowledged++
      if (code === errorCode.NOT_ENOUGH_REPLICAS || code === errorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
        problems.add(`orders-${index} fell below min.insync.replicas`)
      await client.pause(20)
    }
  })
  let previous = brokers.at(-1)!
  for (const broker of brokers) {
    if (world.chance.happens(0.5)) {
      await world.until('the previous broker is ready', 60_000, () => isReady(previous))
      const { metadata } = previous.broker!
      for (const { replicas, isr } of metadata.partitions())
        if (replicas.includes(previous.id) && !isr.includes(previous.id))
          problems.add(`broker ${previous.id} was ready outside the ISR`)
      broker.kill()
    } else {
      await world.until('the previous broker is back', 60_000, () =>
        broker.broker!.metadata.isAlive(previous.id),
      )
      await during(world, 'the broker has shut down', broker.shutDown())
    }
    await world.pass(world.chance.between(2_500, 4_000))
    await world.until('the others are ready', 60_000, () =>
      brokers.every(one => one === broker || isReady(one)),
    )
    broker.boot()
    previous = broker
  }
  isOver = true
  await during(world, 'the writers have ended', Promise.all(writers))
  return { problems: [...problems], acknowledged }
}
