import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MonitoredSite } from './site.ts'

function notificationsOf(site: MonitoredSite): string[] {
  const lines: string[] = []
  site.onNotification = ({ alerts }) =>
    lines.push(...alerts.map(({ status, labels }) => `${labels.alertname} ${status}`))
  return lines
}

test('a first installation pages nobody while its servers and brokers do not exist yet', async () => {
  const site = new MonitoredSite(1, { isRemote: true, isPaired: false, discovers: true, restartSeconds: 120 })
  const notifications = notificationsOf(site)
  site.monitor.boot()
  await site.world.pass(70_000)
  for (const process of site.servers) process.boot()
  await site.world.pass(20_000)
  for (const process of site.brokers) process.boot()
  await site.world.pass(90_000)
  assert.deepEqual(notifications, [])
})

test('servers and brokers that never appear are reported after the time of a restart', async () => {
  const site = new MonitoredSite(1, { isRemote: true, isPaired: false, discovers: true, restartSeconds: 120 })
  const notifications = notificationsOf(site)
  site.monitor.boot()
  await site.world.pass(160_000)
  assert.deepEqual([...new Set(notifications)].sort(), ['BrokersUnreachable firing', 'ServerDown firing'])
})

for (const seed of [2, 4])
  test(`a monitor that restarts during an outage resolves nothing (seed ${seed})`, async () => {
    const site = new MonitoredSite(seed, { isPaired: false })
    await site.start()
    await site.world.pass(30_000)
    for (const broker of site.brokers.slice(1)) broker.kill()
    await site.world.pass(60_000)
    const episodes = () =>
      site.monitor
        .program!.status()!
        .alerts!.flatMap(({ rule, startsAt }) => (rule === 'UnderMinIsr' ? startsAt : []))
    const before = episodes()
    assert.equal(before.length, 1)
    const notifications = notificationsOf(site)
    site.monitor.stop()
    await site.world.pass(5_000)
    site.monitor.boot()
    await site.world.pass(90_000)
    assert.deepEqual(episodes(), before)
    assert.deepEqual(
      notifications.filter(line => line.endsWith('resolved')),
      [],
    )
  })
