import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { type RaisedAlert, raisedAlerts } from '@vivarium/kafka-client/monitoring'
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
