// Causes the same faults on our servers and on Apache's, and prints a table of what Java's clients and
// librdkafka experience. Three machines each have a ZooKeeper server and a broker, with default timeouts.
//
//   FAULTS='pauses, 3 s'  a regular expression that selects cases by their titles
//   RUNS=5                runs of each case (1)
//   SERVERS=ours          runs only one side: ours or apache
import assert from 'node:assert/strict'
import { loadavg } from 'node:os'
import { after, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../../../packages/test-support/src/until.ts'
import { Clients, type Experience, usesAllCoordinators } from '../../comparison/clients.ts'
import { faults, type Machines } from '../../comparison/faults.ts'
import { without } from '../../peers.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'
import { type Servers, ThreeMachines } from '../../site/three-machines.ts'

const skip = becomeOperator() || without('apache-3.9', 'python')
const { FAULTS = '', RUNS = 1, SERVERS } = process.env

const cases = faults
  .flatMap(({ title, seconds, begin }) =>
    seconds.map(count => ({ title: `${title}, ${count} s`, durationMs: count * 1000, begin })),
  )
  .filter(({ title }) => new RegExp(FAULTS).test(title))
assert.ok(cases.length > 0, `FAULTS=${FAULTS} matches no case of comparison/faults.ts`)

interface Result extends Experience {
  readonly title: string
  readonly servers: Servers
  readonly fromMs: number
  readonly load: number
}

const results: Result[] = []
const lostWith = (acks: string, { lost }: Result) =>
  lost.filter(({ client }) => client.endsWith(`acks-${acks}`))

const columns: Record<string, (result: Result) => string | number> = {
  fault: ({ title }) => title,
  servers: ({ servers }) => servers,
  'lost with acks=1': result => lostWith('1', result).length,
  'lost with acks=all': result => lostWith('all', result).length,
  'failed writes': ({ failedWrites }) => failedWrites,
  'failed transactions': ({ failedTransactions }) => failedTransactions,
  'ZooKeeper disconnections': ({ disconnections }) => disconnections,
  'expired sessions': ({ expiredSessions }) => expiredSessions,
  'writable partitions': ({ writable }) => writable,
  'readable partitions': ({ readable }) => readable,
  'committing producers': ({ committing }) => committing,
  'stuck clients': ({ stuck }) => stuck.join(', ') || 0,
  'longest write (s)': ({ longestWriteMs }) => (longestWriteMs / 1000).toFixed(1),
  'load average': ({ load }) => load.toFixed(1),
}

const lineOf = (cells: readonly unknown[]) => `| ${cells.join(' | ')} |`
const rowOf = (result: Result) => lineOf(Object.values(columns).map(cell => cell(result)))

after(() => {
  const head = Object.keys(columns)
  const rows = cases.flatMap(({ title }) => results.filter(result => result.title === title)).map(rowOf)
  if (rows.length > 0) console.log([lineOf(head), lineOf(head.map(() => '---')), ...rows].join('\n'))
})

async function startExitedServers(cluster: ThreeMachines): Promise<void> {
  const { machines } = cluster
  for (const { zookeeper } of machines) if (zookeeper.pid === null) zookeeper.start()
  for (const { zookeeper } of machines) await zookeeper.untilReady()
  for (const machine of machines.filter(({ broker }) => broker.pid === null)) {
    await cluster.unregister(machine)
    machine.broker.start()
  }
  await cluster.untilWhole()
}

async function measure(
  cluster: ThreeMachines,
  servers: Servers,
  { title, durationMs, begin }: (typeof cases)[number],
): Promise<Result> {
  // Our servers back off after a false suspicion. Without a restart, later cases would not see fast failover.
  if (servers === 'ours') await Promise.all(cluster.machines.map(({ host }) => host.kill()))
  await startExitedServers(cluster)
  const first = await cluster.gatherLeaders()
  const [second, third] = cluster.machines.filter(machine => machine !== first)
  const machines: Machines = [first, second!, third!]
  // The coordinators must be in place first, because librdkafka can hang if one changes during a transaction.
  await until(async () => {
    await cluster.spreadLeaders()
    return usesAllCoordinators(cluster)
  })
  await using clients = new Clients(cluster)
  await clients.untilWorking()

  const ends = await Promise.all(begin(machines))
  const fromMs = Date.now()
  await sleep(durationMs)
  const toMs = Date.now()
  await Promise.all(ends.map(end => end()))
  await startExitedServers(cluster)
  return { ...(await clients.finish(fromMs, toMs)), title, servers, fromMs, load: loadavg()[0]! }
}

/** Pauses and disconnections depend on the machine's load, so only the simulations assert them. */
function assertNoWorse(ours: Result): void {
  assert.deepEqual(lostWith('all', ours), [])
  assert.deepEqual(lostWith('1', ours), [])
  assert.deepEqual(ours.stuck, [])
  if (ours.title.startsWith('a disk is full')) assert.equal(ours.committing, 3)
  const apache = results.filter(({ title, servers }) => title === ours.title && servers === 'apache')
  if (apache.length === 0) return
  for (const count of ['failedWrites', 'expiredSessions'] as const)
    assert.ok(
      apache.some(result => ours[count] <= result[count]),
      `${count}: ${ours[count]} is more than with Apache's servers`,
    )
}

for (const servers of ['apache', 'ours'] as const) {
  const options = { skip: skip || ((SERVERS ?? servers) !== servers && 'SERVERS names the other side') }
  test(`clients live through the faults of ordinary operation (${servers})`, options, async t => {
    await using site = await NamespaceSite.start()
    const cluster = await ThreeMachines.start(site, servers)
    for (const one of cases)
      for (let run = 0; run < Number(RUNS); run++)
        await t.test(one.title, async () => {
          const result = await measure(cluster, servers, one)
          results.push(result)
          console.log(rowOf(result))
          if (servers === 'ours') assertNoWorse(result)
          else assert.deepEqual(lostWith('all', result), [])
        })
  })
}
