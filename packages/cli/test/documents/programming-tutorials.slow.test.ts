// Follows the three tutorials that have programs, one after the other on the same cluster, as a new user
// would.
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { freePort } from '../../../test-support/src/free-ports.ts'
import { RunningCluster } from '../running-cluster.ts'
import { type Terminal, TutorialReader } from '../tutorial-reader.ts'

let cluster: RunningCluster
let webhookPort: number

before(async () => {
  cluster = await RunningCluster.startWithoutTimingAlerts()
  webhookPort = await freePort()
})
after(() => cluster[Symbol.asyncDispose]())

const pidOf = (worker: Terminal) => /runs as process (\d+)/.exec(worker.output)![1]!
const tokenOf = (worker: Terminal) => BigInt(/fencing token (\d+)/.exec(worker.output)![1]!)

test('in the coordination tutorial, settings change atomically, and the election survives a killed server and a killed leader', async t => {
  const reader = new TutorialReader(t, cluster, 'coordination.md', webhookPort)
  const alice = reader.start()
  await reader.sees(alice)
  const bob = reader.start()
  await reader.sees(bob)
  const client = reader.start()
  await reader.sees(client)

  await reader.sees(await reader.run())
  await reader.sees(await reader.run())
  await reader.sees(bob)
  const typo = reader.start()
  await reader.sees(typo)
  assert.equal(await typo.exitCode, 1)
  assert.deepEqual(bob.output.match(/db\d:\d+/g), ['db1:5432', 'db2:6432'])
  assert.doesNotMatch(bob.output, /is the leader/)

  await reader.sees(await reader.run())
  await reader.run(reader.next('sh').replace('PID', pidOf(alice)))
  await reader.sees(bob)
  await reader.sees(client)
  assert.ok(tokenOf(bob) > tokenOf(alice))

  await Promise.all([bob.interrupt(), client.interrupt()])
  await reader.run()
  reader.assertFinished()
})

test('in the streams tutorial, the members of a group share the partitions, and the counts survive a restart', async t => {
  const reader = new TutorialReader(t, cluster, 'count-in-windows.md', webhookPort)
  await reader.sees(await reader.run())
  await reader.sees(await reader.run())

  const first = reader.start()
  await reader.sees(first)
  const second = reader.start()
  await reader.sees(second)
  await reader.run()
  await reader.sees(first, second)
  assert.equal(second.output.match(/was visited/g)?.length, 1, second.output)
  await Promise.all([first.interrupt(), second.interrupt()])

  const counter = reader.start()
  await reader.sees(counter)
  await counter.interrupt()
  await reader.run()
  const restarted = reader.start()
  await reader.sees(restarted)
  assert.doesNotMatch(restarted.output, /cart/, 'the application has counted old records again')
  await restarted.interrupt()

  assert.match((await reader.run()).output, /visit-counter-visits-per-minute-changelog/)
  assert.match((await reader.run()).output, /Deleted topic visits/)
  reader.assertFinished()
})

test('in the monitoring tutorial, a log line reaches Kafka, triggers a webhook and opens an incident, and so does a program', async t => {
  const reader = new TutorialReader(t, cluster, 'monitoring.md', webhookPort)
  const webhook = reader.start()
  await reader.sees(webhook)
  await writeFile(join(cluster.folder, 'own-config', 'alerts.json'), reader.next('json'))
  await reader.sees(await reader.run())
  await cluster.until('the monitor has loaded the rule', async () =>
    (await cluster.log('monitor')).includes(`alerts go to 127.0.0.1:${webhookPort}`),
  )

  const carol = reader.start()
  await reader.sees(carol)
  await reader.run(reader.next('sh').replace('PID', pidOf(carol)))
  await reader.repeatsUntilSeen()
  await reader.repeatsUntilSeen()
  await reader.sees(webhook)

  await cluster.until('the incident has the advice of the rule', async () => {
    const [, link] = /ServiceDied is firing.*\n(http\S+)\n/.exec(webhook.output) ?? []
    if (link === undefined) return false
    const incident = await fetch(link.replace('/incidents/', '/api/incidents/'))
    return (await incident.text()).includes('Find out which service has stopped')
  })

  const analysis = reader.start()
  await reader.run()
  await reader.sees(webhook)
  const [, link] = /ManyErrors is firing.*\n(http\S+)\n/.exec(webhook.output)!
  await cluster.until('the alert of the program has an incident', async () => {
    const incident = await fetch(link!.replace('/incidents/', '/api/incidents/'))
    return (await incident.text()).includes('errors and warnings in one minute')
  })
  await analysis.interrupt()
  assert.equal(await analysis.exitCode, 0, analysis.output)
  reader.assertFinished()
})
