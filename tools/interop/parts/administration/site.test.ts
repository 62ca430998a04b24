// The test site itself: its faults are real, and the pods and units that other scenarios use run on it.
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { until } from '../../../../packages/test-support/src/until.ts'
import { linesOf } from '../../programs.ts'
import { get } from '../../site/definitions.ts'
import { deploy } from '../../site/deploy.ts'
import type { Host } from '../../site/host.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'

const skip = becomeOperator()
const disk = '/var/lib/vivarium'

test('the hosts of a test site have separate files, and a test can inject faults such as a firewall or a freeze', {
  skip,
}, async () => {
  await using site = await NamespaceSite.start({ diskBytes: 2 ** 28 })
  const [one, two, three] = site.hosts as [Host, Host, Host]
  const serve = "require('http').createServer((_, response) => response.end(Buffer.alloc(2e6))).listen(80)"
  const server = one.service('web', ['node', '-e', serve]).start()
  const isServing = async () => (await get('host1', 80, '/', null)).status === 200
  const reaches = async (host: Host, seconds = '1') =>
    (await host.exec('curl', '--silent', '--output', '/dev/null', '--max-time', seconds, 'host1'))
      .exitCode === 0
  await until(isServing)

  for (const path of ['/etc/only-here', `${disk}/only-here`]) {
    one.write(path, '')
    assert.deepEqual([one.path(path), two.path(path), path].map(existsSync), [true, false, false])
  }

  const heal = one.firewall({ peers: [two], ports: [80] })
  assert.deepEqual([await reaches(two), await reaches(three, '60')], [false, true])
  heal()
  for (const fault of [() => one.freeze(), () => one.limitBandwidth(1), () => one.firewall()]) {
    const undo = fault()
    assert.equal(await reaches(two), false)
    undo()
    assert.equal(await reaches(two, '60'), true)
  }

  const before = one.address
  one.readdress()
  assert.notEqual(one.address, before)
  assert.equal(await reaches(two, '60'), true)

  const write = (file: string) =>
    one.exec('dd', 'if=/dev/zero', `of=${disk}/${file}`, 'bs=1M', 'count=8', 'conv=fsync')
  const free = one.fillDisk()
  assert.match((await write('full')).stderr, /No space left/)
  free()
  const release = one.hangDisk()
  const writing = write('synced')
  await reaches(two, '60')
  assert.equal(existsSync(one.path(`${disk}/synced`)), false)
  release()
  linesOf(await writing)

  one.write(`${disk}/unsynced`, 'lost')
  await one.powerOff()
  assert.equal(server.pid, null)
  one.powerOn()
  assert.equal(readFileSync(one.path(`${disk}/synced`)).length, 8 * 2 ** 20)
  assert.equal(existsSync(one.path(`${disk}/unsynced`)), false)
  await until(isServing)
})

for (const kind of ['kubernetes', 'systemd'] as const)
  for (const secure of [false, true])
    test(`${kind} runs${secure ? ' with TLS, SASL and ACLs' : ''}`, { skip }, async () => {
      await using site = await NamespaceSite.start()
      const deployment = await deploy(site, kind, { secure })
      await using cluster = new Cluster(deployment.client)
      const admin = new Admin(cluster)
      // The monitor creates this topic, so it has reached the brokers.
      const log = () => deployment.all('monitor')[0]!.log
      await until(async () => JSON.stringify(await admin.listTopics()).includes('zookeeper-metrics'), log)
    })
