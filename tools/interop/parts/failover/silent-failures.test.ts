// Hosts that fail without closing their connections, with default settings. RUNS=20 repeats each fault that
// often, and MINUTES=60 prolongs the overload. With ZOOKEEPER=leader, the failing host is that of the
// ZooKeeper leader. machine-failures.test.ts measures what real clients see.
import assert from 'node:assert/strict'
import { availableParallelism, cpus } from 'node:os'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { electLeaders } from '@vivarium/kafka-protocol'
import { until } from '../../../../packages/test-support/src/until.ts'
import { deploy } from '../../site/deploy.ts'
import type { Host } from '../../site/host.ts'
import { Orders } from '../../site/orders.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'

const skip = becomeOperator()
const { RUNS = '2', MINUTES = '1', BURNERS = availableParallelism(), ZOOKEEPER = 'follower' } = process.env

/** Each returns the function that ends it. */
const faults: Record<string, (host: Host) => () => unknown> = {
  'is frozen': host => host.freeze(),
  'is powered off': host => {
    const off = host.powerOff()
    return () => off.then(() => host.powerOn())
  },
  'is cut off': host => host.firewall(),
  'has a hung disk': host => host.hangDisk(),
}

async function roleOf(host: Host): Promise<string | undefined> {
  const { stdout } = await host.exec(
    'bash',
    '-c',
    `exec 3<>/dev/tcp/${host.name}/2181; echo srvr >&3; cat <&3`,
  )
  return /Mode: (\w+)/.exec(stdout)?.[1]
}

for (const [what, cause] of Object.entries(faults))
  test(`acks=all resumes after the host of a leader or follower ${what}`, { skip }, async t => {
    await using site = await NamespaceSite.start()
    const brokers = (await deploy(site, 'systemd', { start: ['zookeeper', 'broker'] })).all('broker')
    // The deployment has not synced `myid`.
    for (const host of site.hosts) await host.exec('sync', '--file-system', '/var/lib/vivarium')
    const stalls = { leader: [] as number[], follower: [] as number[] }
    for (let run = 0; run < Number(RUNS); run++) {
      using orders = new Orders()
      await (run === 0 ? orders.create() : orders.untilInSync())
      const roles = () => Promise.all(site.hosts.map(roleOf))
      await until(async () => !(await roles()).includes(undefined))
      const at = (await roles())[run % 2 === 0 ? 'indexOf' : 'lastIndexOf'](ZOOKEEPER)
      const next = (at + 1) % 3
      orders.informant = next + 1
      await until(async () => {
        const { controllerId, partitions } = await orders.describe()
        await orders.ask(controllerId, electLeaders, 2, {
          electionType: 0,
          topicPartitions: null,
          timeoutMs: 10_000,
        })
        return partitions.every(({ leaderId }, index) => leaderId === index + 1)
      })
      // After a hundred writes, small ones run in the event loop, which a hung disk then blocks.
      for (let left = run % 4 < 2 ? 1 : 150; left > 0; left--) await orders.write(at)
      await sleep(1_000 + 15 * run)
      const end = cause(site.hosts[at]!)
      const [leader, follower] = await Promise.all([at, next].map(index => orders.msUntilWritten(index)))
      stalls.leader.push(leader!)
      stalls.follower.push(follower!)
      await end()
      await orders.untilInSync()
      // A broker that was fenced while it ran is immune for a while.
      await brokers[at]!.stop()
      await brokers[at]!.start().untilReady()
    }
    for (const [role, times] of Object.entries(stalls)) t.diagnostic(`${role}: ${times.join(' ')} ms`)
    assert.match(brokers.map(({ log }) => log).join(), /Fenced broker \d: it misses heartbeats/)
  })

test('no broker is fenced when the machine is overloaded', { skip }, async t => {
  await using site = await NamespaceSite.start()
  const brokers = (await deploy(site, 'systemd', { start: ['zookeeper', 'broker'] })).all('broker')
  using orders = new Orders()
  await orders.create()
  for (let n = 0; n < Number(BURNERS); n++)
    site.hosts[0]!.service('burner', ['sh', '-c', 'while :; do :; done']).start()
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length
  const before = idleMs()
  const durationMs = Number(MINUTES) * 60_000
  for (const endMs = Date.now() + durationMs; Date.now() < endMs; await sleep(100))
    await Promise.all([0, 1, 2].map(index => orders.write(index)))
  const lines = brokers.flatMap(({ log }) => log.match(/.*misses heartbeats.*/g) ?? [])
  t.diagnostic(
    `CPU idle: ${((100 * (idleMs() - before)) / durationMs).toFixed(1)} %, suspicions: ${lines.length}`,
  )
  assert.deepEqual(
    lines.filter(line => line.includes('Fenced')),
    [],
  )
})
