import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { failures } from './faults.ts'
import { Judge } from './judge.ts'
import { live } from './scenario.ts'
import { MonitoredSite } from './site.ts'
import { Workload } from './workload.ts'

/** One seed to repeat, as `npm run sim` prints it for a failure. */
const onlySeed = process.env.SEED

test('the monitor reports every outage once and within 30 seconds, and the same seed gives the same history', async () => {
  if (onlySeed !== undefined) return void (await live(Number(onlySeed)))
  const outcome = await live(26)
  assert.ok(outcome.events.includes('firing'), outcome.events.join())
  assert.deepEqual(await live(26), outcome)
})

test('a full shared disk causes one notification, and the ensemble’s failure 30 seconds later causes a second', async () => {
  // The write probe would make the ensemble fail at once, within the first notification.
  // So would a broker's periodic sync, which a full simulated disk refuses.
  const brokerSettings = { 'log.initial.task.delay.ms': 600_000 }
  const site = new MonitoredSite(110_059_848, { probesWrites: false, brokerSettings })
  const { world, diary } = site
  const workload = new Workload(site)
  const judge = new Judge(site, workload)
  await site.start()
  await site.during('the workload starts', workload.start())
  await world.pass(8_000)
  judge.isFaulty = true
  await failures['shared disk full']!({ site, judge, pass: ms => world.pass(ms) })
  // The brokers notice it before a write has to wait. Otherwise one would hand over, which writes to ZooKeeper.
  const reserves = site.brokers.flatMap(({ program }) => [...program!.replicas.disks.reserves.values()])
  await site.during('the brokers measure their disks', Promise.all(reserves.map(reserve => reserve.check())))
  await world.pass(33_000)
  assert.equal(judge.pages.length, 1, diary.join('\n'))

  // ZooKeeper servers survive a full disk until their next write, which the creation of a topic causes.
  const refused = assert.rejects(
    new Admin(site.client('10.0.6.2')).createTopics([{ name: 'late', partitions: 1 }]),
  )
  // The creation takes two minutes to fail.
  await world.pass(60_000)
  await site.during('the creation fails', refused)
  judge.check()
  assert.equal(diary.filter(line => line.includes('firing NoLeader')).length, 1, diary.join('\n'))
  assert.equal(judge.pages.length, 2, diary.join('\n'))
})
