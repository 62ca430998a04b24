import { watch } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { Cluster, Producer } from 'vivarium/kafka'
import { simulate } from 'vivarium/testing'

vi.setConfig({ testTimeout: 120_000 })

const calm = { brokers: 0, runs: 1 }

/** A transactional outbox, whose relay marks each row before or after it has published it. */
function outbox(marksFirst) {
  return async sim => {
    const unsent = new Set(['a', 'b', 'c', 'd'])
    const database = sim.wrap('database', { unsent: () => [...unsent], mark: id => unsent.delete(id) })
    await sim.createTopic('events')
    sim.process('relay', async ({ bootstrapServers }) => {
      const producer = new Producer(new Cluster({ bootstrapServers }))
      for (; ; await sleep(500))
        for (const id of await database.unsent()) {
          if (marksFirst) await database.mark(id)
          await producer.send([{ topic: 'events', value: id }])
          if (!marksFirst) await database.mark(id)
        }
    })
    await sim.until(() => unsent.size === 0)
    expect(new Set((await sim.consume('events')).map(({ value }) => value)).size).toBe(4)
  }
}

test('a correct program passes', () => simulate({ runs: 8 }, outbox(false)))

test('a bug is found, and its seed replays it', async () => {
  const found = await simulate(outbox(true)).catch(error => error)
  expect(found.message).toMatch(/failed with [12] fault/)
  expect(found.message).not.toMatch(/went differently/)
  const replayed = await simulate({ seed: found.seed }, outbox(true)).catch(error => error)
  expect(replayed.cause.message).toBe(found.cause.message)
})

test('a module is loaded afresh for each start', () =>
  simulate({ brokers: 1, runs: 1 }, async sim => {
    const reports = []
    sim.http('http://127.0.0.1:4', async request => Response.json(reports.push(await request.text())))
    await sim.produce('orders', ['a'])
    sim.process(
      'service',
      { env: { REPORTS: 'http://127.0.0.1:4' } },
      new URL('./service.mjs', import.meta.url),
    )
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
  [/program#1 crashed: SyntaxError/, () => setTimeout(() => JSON.parse('{'), 10)],
  [/program#1 used .* at .*simulation\.test\.mjs/, () => watch(import.meta.filename).close()],
])('the run fails with %s', (message, program) =>
  expect(
    simulate(calm, sim => {
      sim.process('program', program)
      return sim.elapse(1_000)
    }),
  ).rejects.toThrow(message),
)

test('fake timers are refused', async ({ onTestFinished }) => {
  vi.useFakeTimers()
  onTestFinished(() => vi.useRealTimers())
  await expect(simulate(calm, () => {})).rejects.toThrow(/turn off fake timers/)
})
