// Tests of the timers, clocks, random numbers, errors and I/O of a simulated process.
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { execFile } from 'node:child_process'
import { randomBytes, randomInt, randomUUID } from 'node:crypto'
import { EventEmitter, on, once } from 'node:events'
import { readFileSync, watch } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { get } from 'node:http'
import { connect } from 'node:net'
import { Readable, Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { test } from 'node:test'
import * as timers from 'node:timers/promises'
import { promisify } from 'node:util'
import { gzipSync } from 'node:zlib'
import { type Simulation, type SimulationOptions, simulate } from '@vivarium/testing'
import { ZooKeeper } from '@vivarium/zookeeper-client'

const calm = { brokers: 0, runs: 1 }
const earlySleep = promisify(setTimeout)

/** Runs a program once, without faults, and returns its result. */
async function resultOf<T>(program: () => T | Promise<T>, options: SimulationOptions = calm): Promise<T> {
  const results: T[] = []
  await simulate(options, async sim => {
    sim.process('program', async () => results.push(await program()))
    await sim.until(() => results.length > 0)
  })
  return results[0]!
}

test('every timer and timeout API uses simulated time', async () => {
  const waits: Record<string, () => Promise<unknown>> = {
    setTimeout: () => new Promise(resolve => setTimeout(resolve, 20_000)),
    promises: () => timers.setTimeout(20_000),
    promisified: () => earlySleep(20_000),
    scheduler: () => timers.scheduler.wait(20_000),
    signal: () => once(AbortSignal.timeout(20_000), 'abort'),
    any: () => once(AbortSignal.any([AbortSignal.timeout(20_000)]), 'abort'),
    aborted: () => timers.setTimeout(90_000, 0, { signal: AbortSignal.timeout(20_000) }).catch(() => {}),
    async interval() {
      let ticks = 0
      for await (const _ of timers.setInterval(5_000)) if (++ticks === 4) return
    },
    refresh: () =>
      new Promise(resolve => {
        const timer = setTimeout(resolve, 15_000)
        setTimeout(() => timer.refresh(), 5_000)
      }),
    async emitter() {
      const emitter = new EventEmitter()
      setTimeout(() => emitter.emit('tick'), 20_000)
      for await (const _ of on(emitter, 'tick')) return
    },
    stream: () =>
      pipeline(
        Readable.from([1, 2, 3, 4]),
        new Writable({ objectMode: true, highWaterMark: 1, write: (_, __, done) => setTimeout(done, 5_000) }),
      ),
  }
  const measured = await resultOf(() =>
    Promise.all(
      Object.entries(waits).map(async ([name, wait]) => {
        const clocks = () => [
          Date.now(),
          Date.parse(new Date().toISOString()),
          performance.now(),
          Number(process.hrtime.bigint()) / 1e6,
        ]
        const before = clocks()
        await wait()
        return [name, ...clocks().map((ms, index) => Math.round(ms - before[index]!))]
      }),
    ),
  )
  assert.deepEqual(
    measured,
    Object.keys(waits).map(name => [name, 20_000, 20_000, 20_000, 20_000]),
  )
})

test('timers keep their order, arguments and context, and can be cleared', async () => {
  const storage = new AsyncLocalStorage<string>()
  const order = await resultOf(async () => {
    const seen: unknown[] = []
    const note = (what: string) => seen.push(what + (storage.getStore() ?? ''))
    storage.run(' in context', () => setTimeout(note, 5, 'timeout'))
    setImmediate(note, 'immediate')
    clearTimeout(setTimeout(note, 1, 'cleared'))
    clearTimeout(Number(setTimeout(note, 1, 'cleared by id')))
    clearImmediate(setImmediate(note, 'cleared immediate'))
    const interval = setInterval(() => note('interval') > 4 && clearInterval(interval), 10)
    process.nextTick(note, 'tick')
    await timers.setTimeout(100)
    return seen
  })
  assert.deepEqual(order, ['tick', 'immediate', 'timeout in context', 'interval', 'interval'])
})

test('Temporal and Intl date formats follow simulated time', async () => {
  const years = await resultOf(() => {
    const format = new Intl.DateTimeFormat('en', { year: 'numeric' })
    const { Now } = Reflect.get(globalThis, 'Temporal')
    const nows = [Now.instant(), Now.plainDateISO(), Now.plainDateTimeISO(), Now.zonedDateTimeISO('UTC')]
    return [format.format(), format.formatToParts()[0]!.value, ...nows].map(now => `${now}`.slice(0, 4))
  })
  assert.deepEqual(new Set(years), new Set(['2023']))
})

test('a process cannot use a client of the test, or a client of a process that has exited', async () => {
  await assert.rejects(
    simulate(calm, async sim => {
      const zk = await ZooKeeper.connect('zookeeper:2181')
      sim.process('program', () => zk.exists('/'))
      await sim.elapse(1_000)
    }),
    /program#1 used a client that was created by the test\. Create clients inside/,
  )
  await assert.rejects(
    simulate(calm, async sim => {
      let cached: ZooKeeper | undefined
      sim.process('program', async ({ zookeeperConnect }) => {
        cached ??= await ZooKeeper.connect(zookeeperConnect)
        await cached.exists('/')
        process.exit(1)
      })
      await sim.elapse(3_000)
    }),
    /program#1 used a client that was created by program#1 before its restart/,
  )
})

test('a busy loop that waits for the clock terminates', async () => {
  await resultOf(async () => {
    for (const end = Date.now() + 50; Date.now() < end; ) await timers.setImmediate()
    for (const end = Date.now() + 50; Date.now() < end; );
  })
})

test('random numbers and ids follow the seed', async () => {
  const draw = (seed: string) =>
    resultOf(
      () => [
        randomUUID(),
        crypto.randomUUID(),
        Math.random(),
        randomInt(1e9),
        randomBytes(8).toString('hex'),
        crypto.getRandomValues(new Uint32Array(2)).join(),
      ],
      { brokers: 0, seed },
    )
  const [first, again, other] = [await draw('1'), await draw('1'), await draw('2')]
  assert.deepEqual(first, again)
  for (const [index, value] of first.entries()) assert.notEqual(value, other[index])
  assert.match(`${first[0]}`, /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/)
})

test('code outside a simulation keeps the real clock, and the globals are restored', async () => {
  const globals = () => [
    Date,
    Date.now,
    Math.random,
    fetch,
    process.exit,
    process.on,
    console.log,
    readFileSync,
  ]
  const before = globals()
  const startMs = Date.now()
  const both = Promise.all([1, 2].map(() => resultOf(() => timers.setTimeout(60_000).then(Date.now))))
  await readFile(import.meta.filename)
  assert.ok(Date.now() >= startMs)
  const [one, other] = await both
  assert.equal(one, other)
  assert.equal(new Date(one!).getUTCFullYear(), 2023)
  assert.deepEqual(globals(), before)
})

test('an uncaught error in a program fails the test if the run has no injected faults', async () => {
  const boom = () => {
    throw new Error('boom')
  }
  const programs = [
    boom,
    () => void Promise.reject(new Error('boom')),
    () => setTimeout(boom, 10),
    () => process.nextTick(boom),
    () => queueMicrotask(boom),
    () => void new Readable().destroy(new Error('boom')),
  ]
  for (const program of programs)
    await assert.rejects(
      simulate(calm, sim => {
        sim.process('program', program)
        return sim.elapse(1_000)
      }),
      /failed without any fault: boom.*program#1 crashed: Error: boom/s,
    )
})

test('a program can handle its own uncaught errors', async () => {
  const caught = await resultOf(() => {
    void Promise.reject(new Error('rejected'))
    setTimeout(() => JSON.parse('{'), 5)
    return Promise.all([once(process, 'unhandledRejection'), once(process, 'uncaughtException')])
  })
  assert.deepEqual(
    caught.map(([error]) => error.name),
    ['Error', 'SyntaxError'],
  )
})

test('a process that exits has no further effect, and is restarted unless its code is 0', async () => {
  const listeners = process.listenerCount('SIGUSR2')
  await simulate(calm, async sim => {
    const seen: string[] = []
    const news = new EventEmitter()
    const endings = [
      () => process.exit(3),
      () => process.kill(process.pid, 'SIGKILL'),
      () => {
        process.once('SIGUSR2', () => {
          process.exitCode = 4
        })
        process.kill(process.pid, 'SIGUSR2')
      },
      () => process.exit(0),
    ]
    sim.process('program', () => {
      process.on('exit', code => seen.push(`exit ${code}`))
      news.on('news', () => seen.push('heard'))
      setTimeout(() => seen.push('late'), 500).unref()
      setTimeout(endings.shift()!, 100)
    })
    await sim.elapse(20_000)
    news.emit('news')
    assert.deepEqual(seen, ['exit 3', 'exit 4', 'exit 0'])
  })
  assert.equal(process.listenerCount('SIGUSR2'), listeners)
  assert.equal(process.exitCode, undefined)
})

test('real I/O fails the run and names the call site, even if the program catches the error', async () => {
  // Nothing listens here, and no call gets that far.
  const [host, port] = ['127.0.0.1', 0]
  const uses: [RegExp, () => unknown][] = [
    [/fetch/, () => fetch(`http://${host}:${port}/`)],
    [/a real socket/, () => connect(port, host)],
    [/a real socket/, () => get({ host, port: 1, createConnection: () => connect(port, host) })],
    [/an HTTP request for .* sim\.http/, () => get({ host, port: 1 })],
    [/fs.watch/, () => watch(import.meta.filename).close()],
    [/child_process.execFile/, () => execFile(process.execPath, ['--version'])],
  ]
  for (const [what, use] of uses)
    await assert.rejects(
      resultOf(() => Promise.try(use).catch(() => {})),
      ({ message }: Error) => {
        assert.match(message, what)
        assert.match(message, /program#1 used .* at .*simulated-processes\.test\.ts:\d+.*cannot control\. \w/)
        return true
      },
    )
  assert.ok(await resultOf(async () => gzipSync('a') && import('./known-bugs/shop.ts')))
})

test('invalid arguments are rejected with a message that says how to correct them', async t => {
  const run = (options: object, body: (sim: Simulation) => unknown = () => {}) =>
    simulate({ ...calm, ...options }, body)
  await assert.rejects(run({ run: 5 }), /unknown option 'run': use runs/)
  await assert.rejects(run({ runs: 0 }), /runs must be an integer from 1/)
  await assert.rejects(run({ faults: ['kil'] }), /unknown fault 'kil': use kill/)
  await assert.rejects(run({ seed: 'x' }), /'x' is not a seed/)
  await assert.rejects(run({ serverSettings: { tickTime: 'soon' } }), /tickTime/)
  await assert.rejects(
    run({}, sim => sim.process('a', { copies: 2 } as object, () => {})),
    /unknown option 'copies': use instances/,
  )
  await assert.rejects(
    run({}, sim => sim.produce('orders', ['a'])),
    /has no brokers/,
  )
  await assert.rejects(
    run({}, sim => sim.until(() => 1 > 2, { timeoutMs: 1_000 })),
    /timed out after 1 simulated seconds waiting until \(\) => 1 > 2/,
  )
  await assert.rejects(
    run({}, () => new Promise(() => {})),
    /the test has waited for 15 simulated minutes/,
  )
  await assert.rejects(
    run({}, () => run({})),
    /inside a simulation/,
  )
  t.mock.timers.enable()
  await assert.rejects(run({}), /turn off fake timers/)
})
