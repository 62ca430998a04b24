import assert from 'node:assert/strict'
import { readTopics } from '@vivarium/kafka-client'
import { ageOf } from '@vivarium/simulator'
import type { AlertRecord, GroupRecord, LogRecord } from '../../src/records.ts'
import { topics } from '../../src/topic-names.ts'
import { collected } from '../collected.ts'
import { distractions, failures, plannedRestart, type Scene, troubles } from './faults.ts'
import { Judge } from './judge.ts'
import { MonitoredSite } from './site.ts'
import { Workload } from './workload.ts'

/** Alerts that count events look back 15 minutes at most. */
const resolvedWithinMs = 17 * 60_000

/** Runs one history. Rejects if the monitor misses an outage, pages without one, or pages twice for one. */
export async function live(
  seed: number,
): Promise<{ steps: number; acknowledged: number; events: string[]; diary: string[] }> {
  const site = new MonitoredSite(seed, { age: ageOf(seed) })
  const { world } = site
  const workload = new Workload(site)
  const judge = new Judge(site, workload)
  const pass = async (ms: number) => {
    for (let leftMs = ms; leftMs > 0; leftMs -= 1_000) {
      await world.pass(Math.min(leftMs, 1_000))
      judge.check()
    }
  }
  const scene = { site, judge, pass }
  try {
    await start(scene, workload)
    if (site.chance.happens(0.03)) await stuckConsumer(scene, workload)
    else {
      await quietTimes(scene)
      await outage(scene)
      await checkTopics(scene, workload)
    }
  } catch (error) {
    if (process.env.SEED !== undefined)
      console.error(`${site.monitors.map(({ log }) => log).join('\n')}\n${site.diary.join('\n')}`)
    throw new Error(`seed ${seed} at ${(world.nowMs / 1000).toFixed(1)} s: ${(error as Error).message}`, {
      cause: error,
    })
  }
  return {
    steps: world.steps,
    acknowledged: workload.acknowledged,
    events: [...site.events],
    diary: site.diary,
  }
}

async function start({ site, pass }: Scene, workload: Workload): Promise<void> {
  await site.start()
  await site.during('the workload starts', workload.start())
  await pass(site.chance.between(4_000, 8_000))
}

/**
 * A warning in a log arrives immediately, whatever its time zone. Planned restarts and distractions page
 * nobody.
 */
async function quietTimes(scene: Scene): Promise<void> {
  const { site, judge, pass } = scene
  const { chance } = site
  if (chance.happens(0.3)) {
    const server = chance.pick(site.servers)
    site.note('slow fsync', server.name)
    server.warn('fsync-ing the write ahead log in SyncThread:1 took 2345ms')
    await pass(2_000)
    assert.ok(
      judge.heard.some(({ labels }) => labels.alertname === 'FsyncSlow' && labels.server === server.name),
      'FsyncSlow has not arrived within 2 s',
    )
  }
  if (chance.happens(0.15)) {
    await plannedRestart(scene)
    await pass(10_000)
  }
  if (chance.happens(0.3)) {
    await chance.pick(Object.values(distractions))(scene)
    await pass(chance.between(1_000, 8_000))
  }
}

async function outage(scene: Scene): Promise<void> {
  const { site, judge, pass } = scene
  const { chance } = site
  const isSimple = chance.happens(0.35)
  const faults = Object.values(isSimple ? failures : { ...failures, ...troubles })
  judge.isFaulty = true
  await chance.pick(isSimple ? faults : [...faults, ...Object.values(troubles)])(scene)
  for (let more = isSimple ? 0 : chance.between(1, 3); more > 0; more--) {
    await pass(chance.between(0, 12_000))
    await chance.pick(chance.happens(0.35) ? faults : Object.values(distractions))(scene)
  }
  await pass(chance.pick([5_000, 33_000, 33_000, 45_000, judge.planned.size > 0 ? 95_000 : 33_000]))
  await recover(scene)
  // ZooKeeper servers survive a full disk until their next write, which may come long after the brokers have
  // failed.
  const maxPages = site.events.has('shared disk full') && judge.escalations > 0 ? 2 : 1
  if (isSimple && !site.events.has('monitors apart'))
    assert.ok(judge.pages.length <= maxPages, `one incident has paged ${judge.pages.length} times`)
}

/** Ends all faults, and waits until the receiver has got the resolutions. */
async function recover({ site, judge, pass }: Scene): Promise<void> {
  const { world, members, monitors } = site
  site.note('recovery')
  world.network.heal()
  site.receiver = 'accepts'
  for (const process of [...members, ...monitors]) {
    // A broker uses a log directory that has failed again only after a restart.
    if (process.machine.disk.faults.isFull && process.isBroker) process.kill()
    process.machine.disk.faults.isFull = false
    process.thaw()
  }
  const untilMs = world.nowMs + resolvedWithinMs
  for (let calmSeconds = 0; calmSeconds < 12; ) {
    for (const member of members) if (member.state === 'down') member.boot()
    await pass(1_000)
    const isWhole = members.every(({ state }) => state === 'running') && site.receiver === 'accepts'
    const status = site.monitor.program?.status()
    const isQuiet =
      status?.brokers?.underReplicated.count === 0 &&
      !status.alerts!.some(({ state, severity }) => state === 'pending' && severity === 'critical')
    calmSeconds = isWhole && isQuiet && judge.critical.length === 0 ? calmSeconds + 1 : 0
    assert.ok(
      world.nowMs < untilMs,
      `never resolved: ${judge.critical.map(({ annotations }) => annotations.summary)}`,
    )
  }
  judge.planned.clear()
  judge.isFaulty = false
}

async function stuckConsumer(scene: Scene, workload: Workload): Promise<void> {
  const { site, judge, pass } = scene
  site.note('stuck consumer')
  workload.startFailingConsumer('valueOf')
  await pass(5 * 60_000)
  judge.isFaulty = true
  await pass(2 * 60_000)
  const stuck = () => judge.critical.map(({ labels }) => `${labels.alertname} ${labels.group}`)
  assert.deepEqual(stuck(), ['ConsumerStuck valueOf'], 'a member has retried one record for 7 minutes')
  await distractions['monitor crash']!(scene)
  await pass(45_000)
  assert.deepEqual(
    [stuck(), judge.pages.length],
    [['ConsumerStuck valueOf'], 1],
    'it is still stuck after a restart of the monitor',
  )
}

/** The monitor has caught up: its topics have every log entry once and in order, and agree with the truth. */
async function checkTopics({ site, pass }: Scene, { doneGroup }: Workload): Promise<void> {
  const logs = site.members.map(({ name, log }) => ({ name, lines: log.split('\n').slice(0, -1) }))
  const cluster = site.client('10.0.6.2')
  // Requests of one monitor may be in flight while the other takes over.
  const mayHaveDuplicates =
    site.monitors.length === 2 && [...site.events].some(event => /monitor|partition|receiver/.test(event))
  const read = async <T>(...names: string[]) => {
    const from = names.map(topic => ({ topic, last: Number.POSITIVE_INFINITY }))
    const records = await site.during(
      'the topics are read',
      collected(readTopics(cluster, from, { untilEnd: true })),
    )
    return records.flatMap(({ value }) => (value === null ? [] : [JSON.parse(value.toString()) as T]))
  }
  const check = async () => {
    const entries = Map.groupBy(
      await read<LogRecord>(topics.logs, topics.brokerLogs, topics.deadLetters),
      ({ server }) => server,
    )
    for (const { name, lines } of logs) {
      const published = entries.get(name) ?? []
      const distinct = [...new Map(published.map(entry => [JSON.stringify(entry.source), entry])).values()]
      assert.ok(
        distinct.length === published.length || mayHaveDuplicates,
        `an entry of ${name} was published twice`,
      )
      const missing = lines.findIndex((line, index) => !line.includes(distinct[index]?.message ?? '\n'))
      assert.ok(missing < 0, `line ${missing} of ${name} was not published: ${lines[missing]}`)
    }
    const reported = new Map(
      (await read<AlertRecord>(topics.alerts)).map(alert => [alert.fingerprint, alert]),
    )
    const firing = (alerts: Iterable<AlertRecord>) =>
      [...alerts]
        .filter(({ state }) => state === 'firing')
        .map(({ id }) => id)
        .sort()
    assert.deepEqual(
      firing(reported.values()),
      firing(site.monitor.program!.status()!.alerts!),
      'the topic has other alerts than the monitor',
    )
    const done = (await read<GroupRecord>(topics.groups)).findLast(({ group }) => group === doneGroup)
    assert.deepEqual([done?.lag, done?.verdict], [0, 'keeping-up'], 'a transaction marker counts as lag')
  }
  // Clients need some time to notice that the brokers are back.
  for (let retries = 5; ; retries--)
    try {
      return await check()
    } catch (error) {
      if (retries === 0) throw error
      await pass(7_000)
    }
}
