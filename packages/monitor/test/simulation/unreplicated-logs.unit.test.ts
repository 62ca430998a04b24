import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readTopics } from '@vivarium/kafka-client'
import { topics } from '../../src/topic-names.ts'
import { collected } from '../collected.ts'
import { MonitoredSite } from './site.ts'

test('a monitor that restarts while its last batch waits for a follower publishes no log entry twice', async () => {
  // Without fast failover, the frozen follower stays in the ISR until its session expires.
  const brokerSettings = { 'vivarium.fast.failover.enable': 'false' }
  const site = new MonitoredSite(1, { isRemote: false, isPaired: false, brokerSettings })
  const { world, brokers, servers, monitor } = site
  await site.start()
  await world.pass(8_000)
  const leads = ({ program }: (typeof brokers)[number]) =>
    program!.replicas.partition(topics.logs, 0)!.isLeader
  const follower = brokers.find(broker => !leads(broker))!
  follower.freeze()
  for (const server of servers) server.warn('the last entry')
  await world.pass(1_000)
  monitor.kill()
  monitor.boot()
  await world.pass(10_000)
  follower.thaw()
  await world.pass(10_000)

  const from = [{ topic: topics.logs, last: Number.POSITIVE_INFINITY }]
  const reading = collected(readTopics(site.client('10.0.6.2'), from, { untilEnd: true }))
  const records = await site.during('the topic is read', reading)
  assert.equal(records.filter(({ value }) => value!.includes('the last entry')).length, servers.length)
})
