// The reference to setTimeout is taken before the test kit is loaded.
const { setTimeout: sleep } = require('node:timers/promises')
const fs = require('node:fs')
const { Kafka } = require('vivarium/kafkajs')
const { app, text, topic } = require('vivarium/streams')
const { simulate } = require('vivarium/testing')

const { randomUUID } = require('node:crypto')

jest.setTimeout(120_000)

const orders = ['a', 'b', 'c', 'd']
const calm = { brokers: 0, runs: 1 }

function billing(keyOf) {
  return async sim => {
    const charges = new Map()
    const payments = sim.wrap('payments', charges)
    sim.process('billing', async ({ bootstrapServers }) => {
      const consumer = new Kafka({ brokers: bootstrapServers }).consumer({ groupId: 'billing' })
      await consumer.connect()
      await consumer.subscribe({ topic: 'orders', fromBeginning: true })
      process.once('SIGTERM', () => consumer.disconnect().then(() => process.exit(0)))
      await consumer.run({
        async eachMessage({ message }) {
          await sleep(100)
          console.log('charging')
          await payments.set(keyOf(message), `${message.value}`)
        },
      })
    })
    await sim.produce('orders', orders)
    await sim.untilCaughtUp('billing')
    expect([...charges.values()]).toEqual(orders)
  }
}

test('a correct program passes', () =>
  simulate(
    { runs: 8 },
    billing(({ offset }) => offset),
  ))

test('a bug is found, and its seed replays it', async () => {
  const buggy = billing(() => randomUUID())
  const found = await simulate(buggy).catch(error => error)
  expect(found.message).toMatch(/failed with [12] fault/)
  expect(found.message).not.toMatch(/went differently/)
  const replayed = await simulate({ seed: found.seed }, buggy).catch(error => error)
  expect(replayed.cause.message).toBe(found.cause.message)
})

test('a stream application runs', () =>
  simulate({ runs: 1 }, async sim => {
    const copying = app('copying')
    copying.stream(topic('orders', { value: text })).to(topic('copies', { value: text }))
    await sim.createTopic('copies')
    sim.process('copying', ({ bootstrapServers }) => copying.start({ bootstrapServers }))
    await sim.produce('orders', orders)
    expect(await sim.consume('copies', { count: 4 })).toHaveLength(4)
  }))

test('clocks are simulated in the sandbox', () =>
  simulate(calm, async () => {
    const before = [Date.now(), performance.now()]
    await new Promise(resolve => AbortSignal.timeout(60_000).addEventListener('abort', resolve))
    expect([Date.now() - before[0], Math.round(performance.now() - before[1])]).toEqual([60_000, 60_000])
  }))

test('a module is loaded afresh for each start', () =>
  simulate({ brokers: 1, runs: 1 }, async sim => {
    const reports = []
    sim.http('http://127.0.0.1:4', async request => Response.json(reports.push(await request.text())))
    await sim.produce('orders', ['a'])
    sim.process('service', { env: { REPORTS: 'http://127.0.0.1:4' } }, require.resolve('./service.mjs'))
    await sim.until(() => reports.length >= 2)
    expect(reports.slice(0, 2)).toEqual(['a 2023', 'a 2023'])
  }))

const cache = new Set()

test('state that outlives a run is named', () =>
  expect(
    simulate({ brokers: 0 }, async sim => {
      sim.process('program', () => cache.add(cache.size))
      await sim.elapse(100)
      expect(cache.size).toBe(1)
    }),
  ).rejects.toThrow(/cannot judge.*:\n {2}cache in \S+\nPass/s))

test.each([
  [
    /program#1 is in a loop/,
    async () => {
      for (;;) await 1
    },
  ],
  [/program#1 crashed: Error: boom/, () => void Promise.reject(new Error('boom'))],
  [/program#1 crashed: Error: boom/, () => process.nextTick(() => fail(new Error('boom')))],
  [/used fs.watch at .*simulation-with-jest/, () => fs.watch(__filename).close()],
])('the run fails with %s', (message, program) =>
  expect(
    simulate(calm, sim => {
      sim.process('program', program)
      return sim.elapse(1_000)
    }),
  ).rejects.toThrow(message),
)

function fail(error) {
  throw error
}
