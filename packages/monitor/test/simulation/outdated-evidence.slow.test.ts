// The monitor must not rely on an outdated list of brokers, or on what a broker reported some time ago.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Judge } from './judge.ts'
import type { SimulatedProcess } from './processes.ts'
import { MonitoredSite } from './site.ts'
import { Workload } from './workload.ts'

async function startSite() {
  const site = new MonitoredSite(1, { isPaired: false })
  const workload = new Workload(site)
  const judge = new Judge(site, workload)
  await site.start()
  await site.during('the workload starts', workload.start())
  await site.world.pass(8_000)
  const isReported = ({ name }: SimulatedProcess) => judge.hasCriticalAlertAbout(name)
  return { site, isReported }
}

const hostsOf = (processes: readonly SimulatedProcess[]) => processes.map(({ host }) => host)

const outages: Record<string, (site: MonitoredSite) => void> = {
  'the ensemble is down': ({ servers }) => {
    for (const server of servers) server.kill()
  },
  'the brokers are cut off from the ensemble': ({ world, brokers, servers }) =>
    world.partition(hostsOf(brokers), hostsOf(servers), false),
}

for (const [outage, begin] of Object.entries(outages))
  for (const fault of ['kill', 'stop'] as const)
    test(`while ${outage}, ${fault} one broker and stop another: both are reported within 30 s`, async () => {
      const { site, isReported } = await startSite()
      const victims = site.brokers.slice(0, 2)
      begin(site)
      victims[0]![fault]()
      victims[1]!.stop()
      await site.world.until('both have exited', 600_000, () =>
        victims.every(({ state }) => state === 'down'),
      )
      await site.world.until('both are reported', 30_000, () => victims.every(isReported))
    })

for (const fault of ['kill', 'freeze'] as const)
  test(`${fault} a returning broker while a scrape waits for another broker: its alert is not resolved afterwards`, async () => {
    const { site, isReported } = await startSite()
    const { world, brokers, diary } = site
    const returning = brokers[1]!
    brokers[0]!.freeze()
    // The failures must be separate incidents, because the alerts of one incident are resolved together.
    await world.pass(30_000)
    // A round of probes takes 4 s while a broker hangs, so these failures hit each part of a round.
    for (const upMs of [1_000, 2_000, 3_000, 4_000]) {
      returning.kill()
      await world.pass(30_000)
      assert.ok(isReported(returning), diary.join('\n'))
      returning.boot()
      await world.until('it runs', 60_000, () => returning.state === 'running')
      await world.pass(upMs)
      returning[fault]()
      // A resolution may already be on its way to the receiver.
      await world.pass(500)
      if (!isReported(returning)) continue
      for (let seconds = 0; seconds < 15; seconds++) {
        await world.pass(1_000)
        assert.ok(isReported(returning), diary.join('\n'))
      }
    }
  })

test('the disk of an isolated broker is still read, although that broker closes its connections', async () => {
  const { site } = await startSite()
  const { world, brokers, members, monitor } = site
  const isolated = brokers[0]!
  for (const member of members) if (member !== isolated) member.kill()
  await world.until('it is isolated', 30_000, () => isolated.program!.replicas.isolation.isIsolated)
  for (const capacityBytes of [2 ** 38, 2 ** 37, 2 ** 36]) {
    isolated.machine.disk.capacityBytes = capacityBytes
    await world.pass(3_000)
    const { isUp, disk } = monitor.program!.status()!.brokers!.brokers[0]!
    assert.ok(isUp && disk!.freeBytes < capacityBytes, JSON.stringify({ isUp, disk }))
  }
})
