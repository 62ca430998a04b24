import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type Simulation, simulate } from '@vivarium/testing'
import { consumerBugs } from './known-bugs/consumers.ts'

type Failure = Error & { seed: string }

async function failureOf(simulation: Promise<void>): Promise<Failure> {
  return simulation.then(
    () => assert.fail('the simulation has passed'),
    error => error,
  )
}

test('a failure report describes the fault, and its seed reproduces the same timeline in a new Node process', async () => {
  const name = 'a handler is not idempotent'
  const failure = await failureOf(simulate({ faults: ['kill'] }, sim => consumerBugs[name]!.test(sim, false)))
  assert.equal((failure.cause as Error).name, 'AssertionError')
  assert.match(failure.message, /failed with 1 fault/)
  assert.match(
    failure.message,
    /! billing#\d was killed after it .*payments\.charge\('order-\d+'.* before it /,
  )
  assert.match(failure.message, /fetched \d+ records of orders-0/)
  const code = `
    import { simulate } from '@vivarium/testing'
    import { consumerBugs } from './known-bugs/consumers.ts'
    await simulate(sim => consumerBugs['${name}'].test(sim, false)).catch(error => console.log(error.message))`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', code], {
    cwd: import.meta.dirname,
    env: { ...process.env, VIVARIUM_SEED: failure.seed },
  })
  const timelineOf = (text: string) => text.match(/^ +\d+\.\d+ s .*/gm)!
  assert.deepEqual(timelineOf(stdout), timelineOf(failure.message))
})

/** Runs a program that appends to a wrapped log. */
async function rounds(sim: Simulation, onError: (error: { code: string }) => void) {
  const log: string[] = []
  const remote = sim.wrap('log', { append: (entry: string) => log.push(entry) })
  sim.process('writer', async () => {
    for (;;) await remote.append(`${process.pid}`).catch(onError)
  })
  await sim.until(() => log.length >= 5)
}

test('a call through sim.wrap rejects with ECONNREFUSED for the fault error, and with ETIMEDOUT for dropResponse', async () => {
  for (const [fault, expected] of [
    ['error', 'ECONNREFUSED'],
    ['dropResponse', 'ETIMEDOUT'],
  ] as const) {
    const codes = new Set<string>()
    await simulate({ brokers: 0, runs: 3, faults: [fault] }, sim =>
      rounds(sim, ({ code }) => codes.add(code)),
    )
    assert.deepEqual([...codes], [expected])
  }
})

test('a killed process does nothing more, and its transaction rolls back', async () => {
  let rollbacks = 0
  await simulate({ brokers: 0, runs: 8, faults: ['kill'] }, async sim => {
    const pids: number[] = []
    let isLocked = false
    const database = sim.wrap('database', {
      async transaction(body: () => Promise<void>) {
        assert.equal(isLocked, false)
        isLocked = true
        await body().catch(() => rollbacks++)
        isLocked = false
      },
    })
    sim.process('writer', async () => {
      for (;;) await database.transaction(() => sleep(200).then(() => void pids.push(process.pid)))
    })
    await sim.until(() => pids.length >= 10)
    assert.deepEqual(pids, pids.toSorted())
  })
  assert.ok(rollbacks > 0)
})

test('the restart fault runs the SIGTERM handler of a program, and the pause fault stops its timers', async () => {
  const seen = new Set<string>()
  await simulate({ brokers: 0, runs: 6, faults: ['restart', 'pause'] }, async sim => {
    sim.process('ticker', () => {
      let lastMs = Date.now()
      const tick = () => {
        if (Date.now() - lastMs > 100) seen.add('paused')
        lastMs = Date.now()
      }
      // A pause interrupts one timer, and must hold back the others too.
      const tickers = Array.from({ length: 5 }, () => setInterval(tick, 100))
      process.once('SIGTERM', () => tickers.forEach(clearInterval))
      process.once('exit', code => seen.add(`exit ${code}`))
    })
    await sim.elapse(2_000)
  })
  assert.deepEqual([...seen].sort(), ['exit 0', 'paused'])
})

test('if the seed does not reproduce the failure, the report says so', async () => {
  let runs = 0
  const { message } = await failureOf(simulate({ brokers: 0 }, () => assert.notEqual(++runs, 2)))
  assert.match(message, /went differently.*state that outlives a run/s)
})
