import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readTopics } from '@vivarium/kafka-client'
import { topics } from '../../src/topic-names.ts'
import { broker } from './processes.ts'
import { MonitoredSite } from './site.ts'

test('the monitor follows a broker that joins the cluster, and forgets the broker after its removal', async () => {
  const site = new MonitoredSite(1, { isRemote: true, isPaired: true, discovers: true })
  const { world, monitors, members } = site
  const alerts: string[] = []
  for (const process of members) process.boot()
  await world.pass(15_000)
  for (const process of monitors) process.boot()
  site.onNotification = notification =>
    alerts.push(...notification.alerts.map(alert => alert.annotations.summary))
  await world.pass(20_000)

  const added = broker(4, world)
  added.servesLog = true
  site.brokers.push(added)
  for (const line of ['the first stay', 'the second stay']) {
    added.boot()
    await world.pass(15_000)
    added.warn(line)
    await world.pass(5_000)
    added.stop()
    await world.pass(100_000)
  }

  const lines: string[] = []
  const readLines = async () => {
    const from = [{ topic: topics.brokerLogs, last: Infinity }]
    for await (const records of readTopics(site.client('10.0.9.1'), from, { untilEnd: true }))
      lines.push(...records.flatMap(({ value }) => /the \w+ stay/.exec(String(value)) ?? []))
  }
  await site.during('the logs are read', readLines())
  assert.deepEqual(lines, ['the first stay', 'the second stay'])
  assert.ok(site.scrapedHosts.has(added.host))
  assert.deepEqual(alerts, [])
})
