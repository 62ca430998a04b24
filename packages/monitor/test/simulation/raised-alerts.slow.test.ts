import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Producer, readTopics, TransactionalProducer } from '@vivarium/kafka-client'
import {
  type RaisedAlert,
  raisedAlerts,
  zookeeperClients,
  zookeeperMetrics,
} from '@vivarium/kafka-client/monitoring'
import { collected } from '../collected.ts'
import { MonitoredSite } from './site.ts'

const alertOf = (name: string): RaisedAlert => ({ name, severity: 'warning', summary: 'Something is wrong' })

function listen(site: MonitoredSite): string[] {
  const told: string[] = []
  site.onNotification = ({ alerts }) => {
    for (const { status, labels } of alerts) told.push(`${status} ${labels.alertname}`)
  }
  return told
}

test('a program’s alert is notified and resolved once, even if the active monitor crashes', async () => {
  const site = new MonitoredSite(1, { isPaired: true })
  const told = listen(site)
  await site.start()
  await site.world.pass(30_000)
  const cluster = site.client('10.0.9.1')
  const producer = new Producer(cluster)
  const send = (value: RaisedAlert, timestampMs = cluster.clock.wallMs()) =>
    site.during('an alert is written', producer.send({ topic: raisedAlerts, value, timestampMs }))
  await send(alertOf('Old'), cluster.clock.wallMs() - 3_600_000)
  const transactional = new TransactionalProducer(cluster, { transactionalId: 'program' })
  const aborted = transactional.transaction(async () => {
    await transactional.send({ topic: raisedAlerts, value: alertOf('Aborted') })
    throw new Error('the program gives up')
  })
  await assert.rejects(site.during('the transaction aborts', aborted), /gives up/)

  const active = site.monitor
  for (const disturb of [() => {}, () => active.kill(), () => active.boot()]) {
    disturb()
    await send({ ...alertOf('Renewed'), expiresInSeconds: 40 })
    await site.world.pass(20_000)
  }
  assert.deepEqual(told, ['firing Renewed'])
  await site.world.pass(30_000)
  await site.during('a bad record is written', producer.send({ topic: raisedAlerts.name, value: 'help' }))
  await site.world.pass(5_000)
  assert.deepEqual(told, ['firing Renewed', 'resolved Renewed', 'firing RaisedAlertRefused'])
})

test('a monitor whose ACLs lack the optional topics says so, and still publishes', async () => {
  const brokerSettings = {
    'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  const site = new MonitoredSite(2, { isPaired: false, brokerSettings })
  for (const process of site.members) process.boot()
  await site.world.pass(20_000)
  const cluster = site.client('10.0.9.1')
  const optional = [raisedAlerts.name, zookeeperClients.name]
  const acls = optional.map(
    name =>
      ({
        resourceType: 'TOPIC',
        resourceName: name,
        patternType: 'LITERAL',
        principal: 'User:other',
        host: '*',
        operation: 'ALL',
        permissionType: 'ALLOW',
      }) as const,
  )
  await site.during('the ACLs are created', new Admin(cluster).createAcls(acls))
  site.monitor.boot()
  await site.world.pass(200_000)
  const { alerts } = site.monitor.program!.status()!
  assert.deepEqual(
    alerts!.map(({ rule, state, labels }) => `${rule} ${state} ${labels.part}`).sort(),
    optional.map(name => `MonitorDegraded firing ${name}`),
  )
  const reading = readTopics(cluster, [{ topic: zookeeperMetrics, last: 1 }], { untilEnd: true })
  const [newest] = await site.during('a sample is read', collected(reading))
  assert.ok(cluster.clock.wallMs() - newest!.value!.ts < 30_000)
})
