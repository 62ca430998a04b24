import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProducerTraffic } from '../../src/metrics/producer-traffic.ts'

const sender = (clientId: string, host = '10.0.0.1') => ({
  clientId,
  client: { principal: 'User:shop', host },
})

test('connections with one client id, principal and host are one producer', () => {
  const traffic = new ProducerTraffic()
  for (const one of [sender('checkout'), sender('checkout'), sender('checkout', '10.0.0.2')])
    traffic.add('orders', one, 2, 100, 0)
  assert.deepEqual(
    traffic.of('orders', 0).map(({ host, records, bytes }) => [host, records, bytes]),
    [
      ['10.0.0.1', 4, 200],
      ['10.0.0.2', 2, 100],
    ],
  )
})

test('one connection can carry several client ids', () => {
  const traffic = new ProducerTraffic()
  const { client } = sender('')
  for (const clientId of ['a', 'b', 'a']) traffic.add('orders', { client, clientId }, 1, 1, 0)
  assert.deepEqual(
    traffic.of('orders', 0).map(({ clientId, records }) => `${clientId} ${records}`),
    ['a 2', 'b 1'],
  )
})

test('the rate is that of the last seconds, and zero half a minute after the last write', () => {
  const traffic = new ProducerTraffic()
  const checkout = sender('checkout')
  const rateAt = (nowMs: number) => Number(traffic.of('orders', nowMs)[0]!.recordsPerSecond.toFixed(6))
  for (let ms = 0; ms < 200_000; ms += 100) {
    if (ms >= 5_000 && ms < 100_000) assert.equal(rateAt(ms), 10, `at ${ms}`)
    if (ms >= 130_000) assert.equal(rateAt(ms), 50, `at ${ms}`)
    traffic.add('orders', checkout, ms < 100_000 ? 1 : 5, 1, ms)
  }
  assert.equal(rateAt(230_000), 0)
  assert.equal(traffic.of('orders', 1_000_000)[0]!.idleMs, 800_100)
})

test('a flood of new client ids evicts only idle producers, and the broker knows up to when', () => {
  const traffic = new ProducerTraffic()
  const steady = sender('steady')
  traffic.add('orders', sender('once'), 1, 1, 0)
  assert.equal(traffic.forgottenUntilMs, null)
  for (let ms = 1; ms <= 25_000; ms++) {
    traffic.add('clicks', sender(`${ms} `.padEnd(300, 'x')), 1, 1, ms)
    if (ms % 100 === 0) traffic.add('orders', steady, 1, 1, ms)
  }
  const clicks = traffic.of('clicks', 25_000)
  assert.ok(clicks.length <= 10_000)
  assert.equal(clicks.length, 25_000 - traffic.forgottenUntilMs!)
  assert.equal(clicks[0]!.clientId.length, 200)
  assert.deepEqual(
    traffic.of('orders', 25_000).map(({ clientId, records }) => `${clientId} ${records}`),
    ['steady 250'],
  )
})
