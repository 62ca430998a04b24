import assert from 'node:assert/strict'
import { get as request } from 'node:http'
import { connect } from 'node:net'
import { hostname } from 'node:os'
import { test } from 'node:test'
import { until } from '../../test-support/src/until.ts'
import { type Metric, prometheusText, Quantiles } from '../src/index.ts'
import { serveOperatorPages } from '../src/node/index.ts'

test('metrics are written as Prometheus reads them, under both names of those that have two', () => {
  const metrics: Metric<number>[] = [
    { name: 'open_files', kind: 'gauge', about: 'Open files.', read: files => files },
    {
      name: 'read_total',
      alias: 'reads',
      kind: 'counter',
      about: 'Reads.',
      read: n => [[{ path: 'a"\\\n' }, n]],
    },
  ]
  assert.equal(
    [...prometheusText(metrics, 7)].join(''),
    `# HELP open_files Open files.
# TYPE open_files gauge
open_files 7
# HELP read_total Reads.
# TYPE read_total counter
read_total{path="a\\"\\\\\\n"} 7
# HELP reads Reads.
# TYPE reads counter
reads{path="a\\"\\\\\\n"} 7
`,
  )
})

test('quantiles are accurate to 7 %, from microseconds to minutes, and leave out durations older than two minutes', () => {
  const times = new Quantiles()
  assert.deepEqual(times.at([0.5], 0), [0])
  for (let i = 1; i <= 1000; i++) times.record(i, 0)
  const [median, almostAll] = times.at([0.5, 0.99], 59_000)
  assert.ok(
    Math.abs(median! / 500 - 1) < 0.07 && Math.abs(almostAll! / 990 - 1) < 0.07,
    `${median} ${almostAll}`,
  )
  for (const ms of [0.003, 0.8, 40, 100_000]) {
    const one = new Quantiles()
    one.record(ms, 0)
    assert.ok(Math.abs(one.at([0.5], 0)[0]! / ms - 1) < 0.07, `${ms}`)
  }
  times.record(2, 61_000)
  assert.ok(times.at([0.5], 61_000)[0]! > 400)
  times.record(2, 125_000)
  assert.ok(times.at([0.99], 125_000)[0]! < 3)
  assert.deepEqual([times.count, times.sumMs], [1002, 500_504])
})

test('a server’s HTTP endpoints report its health to monitoring and its readiness to load balancers', async () => {
  let reasons = ['The disk is full.']
  const pages = await serveOperatorPages(
    { host: '127.0.0.1', port: 0 },
    { metrics: () => ['a 1\n', 'b 2\n'], problems: () => reasons, notReadyBecause: () => reasons },
  )
  const get = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${pages.port}${path}`)
    return [response.status, await response.text()] as const
  }
  try {
    assert.deepEqual(await get('/metrics'), [200, 'a 1\nb 2\n'])
    const [status, text] = await get('/ready')
    assert.deepEqual([status, JSON.parse(text)], [503, { status: 'not ready', reasons }])
    assert.deepEqual(JSON.parse((await get('/health'))[1]), { status: 'up', problems: reasons })
    reasons = []
    assert.equal((await get('/ready'))[0], 200)
    for (const path of ['/other', '//', '//[', '/%', '/metrics/..?%'])
      assert.equal(await statusOf(pages.port, path), 404, path)
  } finally {
    pages.close()
  }
})

test('on loopback, the HTTP endpoints refuse the host name of another site', async () => {
  const pages = { metrics: () => [], problems: () => [], notReadyBecause: () => [] }
  const allowedHosts = { setting: 'allowed.hosts', names: ['Proxy.example'] }
  const local = await serveOperatorPages({ host: '127.0.0.1', port: 0, allowedHosts }, pages)
  const everywhere = await serveOperatorPages({ host: '0.0.0.0', port: 0 }, pages)
  try {
    for (const host of ['site.example', 'localhost.site.example:80', '127.0.0.1.site.example'])
      for (const path of ['/metrics', '/health', '/ready', '/other'])
        assert.equal(await statusOf(local.port, path, host), 403, host + path)
    for (const host of [
      'localhost:80',
      '127.0.0.1',
      '[::1]:80',
      '10.0.0.7:9080',
      'proxy.example:443',
      hostname(),
    ])
      assert.equal(await statusOf(local.port, '/ready', host), 200, host)
    assert.equal(await statusOf(everywhere.port, '/ready', 'site.example'), 200)
    // The health checks of load balancers may have no Host header.
    const check = connect(local.port, '127.0.0.1')
    check.write('GET /ready HTTP/1.0\r\n\r\n')
    assert.match((await check.toArray()).join(''), /^HTTP\/1.1 200/)
  } finally {
    local.close()
    everywhere.close()
  }
})

test('the HTTP endpoints close an idle connection, but not one that waits for its response', async () => {
  const { promise: answer, resolve } = Promise.withResolvers<{ type: string; text: string }>()
  const arrived = Promise.withResolvers<true>()
  const page = () => {
    arrived.resolve(true)
    return answer
  }
  const pages = { metrics: () => [], problems: () => [], notReadyBecause: () => [], page }
  const { port, close } = await serveOperatorPages({ host: '127.0.0.1', port: 0 }, pages, null, 400)
  const isClosed = async (sent: string) => {
    const silent = connect(port, '127.0.0.1')
    silent.write(sent)
    silent.resume()
    // The connection is reset if the server closes it before it has read what was sent.
    silent.on('error', () => {})
    await new Promise(closed => silent.on('close', closed))
  }
  try {
    // A connection is idle until the server has read its request, so a stall at that moment closes it.
    const { waiting } = await until(async () => {
      const waiting = fetch(`http://127.0.0.1:${port}/slow`)
      return (await Promise.race([arrived.promise, waiting.catch(() => false)])) && { waiting }
    })
    const half = 'POST /slow HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\nabc'
    await Promise.all(['', 'GET /health HTTP/1.1\r\n', half].map(isClosed))
    resolve({ type: 'text/plain', text: 'late' })
    assert.equal(await (await waiting).text(), 'late')
  } finally {
    close()
  }
})

/** Sends the path as it is: `fetch` would normalize it. */
function statusOf(port: number, path: string, host = 'localhost'): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    request({ host: '127.0.0.1', port, path, headers: { host }, agent: false }, response => {
      response.resume()
      resolve(response.statusCode)
    }).on('error', reject)
  })
}
