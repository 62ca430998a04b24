// HTTP, timeouts and the thread pool in a simulation, and the timelines of failures.
import assert from 'node:assert/strict'
import { pbkdf2 } from 'node:crypto'
import { once } from 'node:events'
import { createServer, get } from 'node:http'
import { createRequire } from 'node:module'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { brotliCompress, gunzip, gzip, gzipSync } from 'node:zlib'
import { type Simulation, simulate } from '@vivarium/testing'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { Kafka } from 'kafkajs'
import { consumerBugs } from './known-bugs/consumers.ts'
import { producerBugs } from './known-bugs/producers.ts'

const calm = { brokers: 0, runs: 1 }
/** Nothing listens here, and no request gets that far. */
const origin = 'http://127.0.0.1:4'

test('thread pool jobs finish in simulated order, regardless of how long they take in real time', () =>
  simulate(calm, async () => {
    const finished: string[] = []
    await Promise.all([
      promisify(pbkdf2)('a', 'b', 50_000, 8, 'sha256').then(() => finished.push('slow')),
      crypto.subtle.digest('SHA-256', Buffer.from('a')).then(() => finished.push('quick')),
      sleep(1).then(() => finished.push('timer')),
    ])
    assert.deepEqual(finished, ['slow', 'quick', 'timer'])
    const startMs = performance.now()
    await crypto.subtle.digest('SHA-256', Buffer.from('a'))
    assert.ok(performance.now() > startMs, 'the result arrives in a later event of the simulator')
    const text = 'abc'.repeat(50_000)
    assert.equal(`${await promisify(gunzip)(await promisify(gzip)(text))}`, text)
    assert.ok((await promisify(brotliCompress)('a')).length > 0)
    await assert.rejects(promisify(gunzip)('not gzip'), /incorrect header/)
  }))

for (const way of ['sim.wrap', 'sim.http', 'a stubbed fetch'])
  test(`a delayed call through ${way} times out for the caller, but still takes effect`, async t => {
    let charges = 0
    const charge = async (..._: unknown[]) => Response.json(++charges)
    if (way === 'a stubbed fetch') t.mock.method(globalThis, 'fetch', charge)
    const simulation = simulate({ brokers: 0, faults: ['delay'] }, async sim => {
      charges = 0
      if (way === 'sim.http') sim.http(origin, charge)
      const call = way === 'sim.wrap' ? sim.wrap('charge', charge) : fetch
      const attempt = () => call(origin, { signal: AbortSignal.timeout(500) })
      sim.process('billing', () => attempt().catch(attempt))
      await sim.elapse(1_000)
      assert.equal(charges, 1)
    })
    await assert.rejects(simulation, /2 !== 1.*stopped waiting for .*TimeoutError/s)
  })

test('an injected fault makes fetch reject in the same way as a real network error', async () => {
  const seen = new Set<string>()
  await simulate({ brokers: 0, runs: 2, faults: ['error'] }, async sim => {
    assert.throws(() => sim.http(`${origin}/path`, () => new Response()), /an origin without a path/)
    sim.http(origin, () => new Response())
    sim.process('app', () => fetch(origin).catch(error => seen.add(`${error} ${error.cause.code}`)))
    await sim.elapse(500)
  })
  assert.deepEqual([...seen], ['TypeError: fetch failed ECONNREFUSED'])
})

test('the HTTP server of a simulated process is reachable under the process name until the process exits', () =>
  simulate(calm, async sim => {
    // This name keeps the request on the machine even if the interception fails.
    sim.process('localhost', () =>
      createServer((request, response) =>
        request.url === '/exit' ? process.exit(0) : request.pipe(response),
      ).listen(5, '127.0.0.1'),
    )
    await sim.elapse(100)
    const post = (path: string) =>
      fetch(`http://localhost:5${path}`, { method: 'POST', body: 'hello' }).then(
        response => response.text(),
        error => error.cause.code,
      )
    assert.deepEqual(
      [await post('/'), await post('/exit'), await post('/')],
      ['hello', 'ECONNRESET', 'ECONNREFUSED'],
    )
  }))

test('fetch decompresses a response', () =>
  simulate(calm, async sim => {
    sim.http(
      origin,
      () => new Response(gzipSync('hello'), { status: 201, headers: { 'content-encoding': 'gzip' } }),
    )
    const response = await fetch(origin)
    assert.deepEqual([response.status, await response.text()], [201, 'hello'])
  }))

const upgradeHeaders = { connection: 'upgrade', upgrade: 'echo' }

test('an upgraded connection carries bytes in both directions until the server exits', () =>
  simulate(calm, async sim => {
    sim.process('localhost', () => {
      setTimeout(() => process.exit(0), 1_000)
      createServer()
        .on('upgrade', (_, socket) => {
          socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n')
          socket.pipe(socket)
        })
        .listen(5, '127.0.0.1')
    })
    await sim.elapse(100)
    const [, socket] = await once(get('http://localhost:5', { headers: upgradeHeaders }), 'upgrade')
    socket.write('hello')
    assert.equal(`${await socket.toArray()}`, 'hello')
  }))

test('a protocol upgrade request is refused with advice if a sim.http handler would receive it', () =>
  assert.rejects(
    simulate(calm, sim => {
      sim.http(origin, () => new Response())
      return once(get(origin, { headers: upgradeHeaders }), 'response')
    }),
    /cannot be simulated.*echo connection.*its own sim.process/,
  ))

test('if a request for server-sent events times out, the failure report says that the server began an event stream', () =>
  assert.rejects(
    simulate(calm, () => {
      createServer((_, response) =>
        response.setHeader('content-type', 'text/event-stream').write('data: 1'),
      ).listen(5, '127.0.0.1')
      return fetch('http://localhost:5/events', { signal: AbortSignal.timeout(1_000) })
    }),
    /began an event stream at \/events/,
  ))

test('the timeline names the acknowledged records that a failover has lost', () =>
  assert.rejects(
    simulate({ faults: ['failover'] }, sim =>
      producerBugs['only the leader acknowledges a record']!.test(sim, false),
    ),
    /the failover lost \d+ records? of .*acknowledged with acks=1/,
  ))

test('the timeline says that the group session of a paused consumer has expired', () =>
  assert.rejects(
    simulate({ brokers: 1, faults: ['pause'] }, sim =>
      consumerBugs['a handler is not idempotent']!.test(sim, false),
    ),
    /group session had expired/,
  ))

test('kafkajs and node-zookeeper-client reach the simulated cluster', () => {
  const { createClient } = createRequire(import.meta.url)('node-zookeeper-client')
  return simulate({ brokers: 1, runs: 4 }, async sim => {
    await sim.createTopic('brokers')
    sim.process('app', async () => {
      const zk = createClient('127.0.0.1:4')
      zk.connect()
      const ids = await promisify(zk.getChildren.bind(zk))('/brokers/ids')
      const producer = new Kafka({ brokers: ['127.0.0.1:4'] }).producer()
      await producer.connect()
      await producer.send({ topic: 'brokers', messages: [{ value: `${ids}` }] })
    })
    assert.equal((await sim.consume('brokers', { count: 1 }))[0]!.value, '1')
  })
})

test('an endless loop that never lets simulated time pass fails the run with its file and line, and suggests sim.wrap', () =>
  assert.rejects(
    simulate(calm, sim => {
      const reports = { write: () => 1 }
      sim.process('reporter', async () => {
        for (;;) await reports.write()
      })
      return sim.elapse(1_000)
    }),
    /reporter#1 is in a loop at .*simulated-io\.thorough\.test\.ts:\d+.*sim\.wrap/,
  ))

test('the timeline shows values, failed reads and expired sessions, and folds idle polls', async () => {
  const simulation = simulate({ brokers: 0, faults: ['disconnect'] }, async sim => {
    let failures = 0
    sim.process('app', async ({ zookeeperConnect }) => {
      const zk = await ZooKeeper.connect(zookeeperConnect)
      await zk.create('/flags', 'off')
      await zk.setData('/flags', 'on')
      for (; ; await sleep(100)) await zk.getData('/flags').catch(() => failures++)
    })
    await sim.elapse(10_000)
    assert.equal(failures, 0)
  })
  await assert.rejects(simulation, ({ message }: Error) => {
    for (const line of [
      /set \/flags to 'on'/,
      /read \/flags: 'on' \(\d+ times\)/,
      /read \/flags \(failed: no response\)/,
      /session of app#1 expired/,
    ])
      assert.match(message, line)
    return true
  })
})

test('a shortened timeline keeps the events about the value in the failed assertion, and a replay can show all events', async () => {
  const orders = Array.from({ length: 200 }, (_, index) => `order-${index}`)
  const scenario = async (sim: Simulation) => {
    const stored: string[] = []
    const store = sim.wrap('store', (order: string) => order !== 'order-77' && stored.push(order) > 0)
    sim.process('app', async () => {
      for (const order of orders) await store(order)
    })
    await sim.elapse(2_000)
    assert.deepEqual(stored, orders)
  }
  const { message, seed } = await simulate(calm, scenario).catch(error => error)
  assert.match(message, /… \d+ more\n.*store\('order-77'\), which returned false\n +… \d+ more/)
  const replayed = await simulate({ ...calm, seed, timeline: 'full' }, scenario).catch(error => error)
  assert.equal(replayed.message.match(/called store/g).length, orders.length)
})
