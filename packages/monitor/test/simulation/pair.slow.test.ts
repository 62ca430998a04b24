import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MonitoredSite } from './site.ts'

/** Two monitors beside a running cluster. `told` lists the notifications, as `status rule subject`. */
async function start(seed: number, options: ConstructorParameters<typeof MonitoredSite>[1] = {}) {
  const site = new MonitoredSite(seed, { isRemote: true, isPaired: true, ...options })
  const told: string[] = []
  site.onNotification = ({ alerts }) => {
    for (const { status, labels } of alerts.slice(0, 1))
      told.push(`${status} ${labels.alertname} ${labels.broker ?? labels.server ?? ''}`.trim())
  }
  for (const process of [...site.monitors, ...site.members]) process.boot()
  await site.world.pass(30_000)
  const roles = () => site.monitors.map(({ program }) => program?.status()?.role ?? 'down').sort()
  const active = site.monitor
  const standby = site.monitors.find(other => other !== active)!
  return { site, told, roles, active, standby, pass: (seconds: number) => site.world.pass(seconds * 1000) }
}

test('an incident is notified once and resolved once, even if the active monitor crashes and restarts in between', async () => {
  const { site, told, roles, active, pass } = await start(1)
  assert.deepEqual(roles(), ['active', 'standby'])
  site.brokers[2]!.kill()
  await pass(25)
  active.kill()
  site.brokers[2]!.boot()
  await pass(55)
  active.boot()
  await pass(60)
  assert.deepEqual(told, ['firing BrokerDown broker-3', 'resolved BrokerDown broker-3'])
  assert.deepEqual(roles(), ['active', 'standby'])
})

test('the standby sends a crashed monitor’s undelivered notifications, even while Kafka and ZooKeeper are down', async () => {
  const { site, told, active, pass } = await start(2)
  site.receiver = 'hangs'
  site.servers[0]!.warn('fsync-ing the write ahead log in SyncThread:1 took 2345ms')
  await pass(2)
  for (const process of [active, ...site.members]) process.kill()
  site.receiver = 'accepts'
  await pass(30)
  assert.match(told.join(), /firing FsyncSlow .*firing ServerDown/)
})

test('the standby takes over from a monitor that cannot reach the receiver', async () => {
  const { site, told, active, standby, pass } = await start(3)
  site.firewalled = active.host
  site.brokers[0]!.kill()
  await pass(60)
  assert.deepEqual([told, site.monitor.name], [['firing BrokerDown broker-1'], standby.name])
})

test('monitors that cannot reach each other report the split, and each sends and resolves its own notifications', async () => {
  const { site, told, roles, active, standby, pass } = await start(4)
  site.world.partition([active.host], [standby.host], false)
  await pass(10)
  site.brokers[0]!.kill()
  await pass(70)
  assert.deepEqual(roles(), ['active', 'active'])
  site.world.network.heal()
  await pass(10)
  site.brokers[0]!.boot()
  await pass(90)
  const twice = [
    'firing BrokerDown broker-1',
    'firing StandbyUnavailable',
    'resolved BrokerDown broker-1',
    'resolved StandbyUnavailable',
  ]
  assert.deepEqual(
    told.sort(),
    twice.flatMap(one => [one, one]),
  )
  assert.deepEqual(roles(), ['active', 'standby'])
})

test('a silence that the dashboard gives to the standby reaches the active monitor', async () => {
  const { site, told, standby, pass } = await start(5)
  void standby.program!.setSilence('maintenance broker-1', { until: Number.MAX_SAFE_INTEGER, note: '' }, 1)
  await pass(3)
  site.brokers[0]!.kill()
  await pass(40)
  assert.deepEqual(told, [])
})

test('without logs, a broker crash with fast failover triggers a notification, but a graceful restart does not', async () => {
  for (const [seed, end] of [
    [6, 'kill'],
    [7, 'kill'],
    [8, 'stop'],
  ] as const) {
    const { site, told, pass } = await start(seed, { isPaired: false, hasLogs: false })
    site.brokers[1]![end]()
    await pass(25)
    assert.deepEqual(told, end === 'kill' ? ['firing BrokerDown broker-2'] : [])
  }
})

test('a graceful restart pages nobody, even if the active monitor stops before it has read the shutdown', async () => {
  const { site, told, active, pass } = await start(9)
  const server = site.servers[0]!
  // Only the standby reads the server's last lines.
  site.world.partition([active.host], [server.host], false)
  server.stop()
  await pass(3)
  active.stop()
  await pass(20)
  site.world.network.heal()
  for (const process of [server, active]) process.boot()
  await pass(60)
  assert.deepEqual(told, [])
})
