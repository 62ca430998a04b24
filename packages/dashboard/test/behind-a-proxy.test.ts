import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text as textOf } from 'node:stream/consumers'
import { type TestContext, test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { freePort } from '../../test-support/src/free-ports.ts'
import { readConfig } from '../src/server/config.ts'

/** Starts a dashboard whose cluster is down. */
async function start(t: TestContext, settings: object, people?: object) {
  const folder = await mkdtemp(join(tmpdir(), 'proxied-'))
  t.after(() => rm(folder, { recursive: true }))
  const [file, peopleFile] = [join(folder, 'dashboard.json'), join(folder, 'people.json')]
  const address = `127.0.0.1:${await freePort()}`
  const cluster = { cluster: 'shop', bootstrapServers: [address], servers: [{ name: 'server-1', address }] }
  if (people !== undefined) await writeFile(peopleFile, JSON.stringify(people))
  await writeFile(
    file,
    JSON.stringify({ ...cluster, port: 0, asksForToken: false, ...(people && { peopleFile }), ...settings }),
  )
  const warnings: string[] = []
  const log = { ...silentLog, warn: (text: string) => void warnings.push(text), named: () => log }
  const world = { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log }
  const dashboard = new Dashboard(await readConfig(nodeDisk, file), world)
  t.after(() => dashboard.stop())
  return { port: await dashboard.start(), warnings }
}

test('the user header is accepted only from a proxy whose IP address or network is in proxy.addresses', async t => {
  const statusWith = async (...addresses: string[]) => {
    const proxy = { header: 'X-Forwarded-User', addresses }
    const { port, warnings } = await start(t, {}, { people: { anna: { role: 'read' } }, proxy })
    const headers = { 'x-forwarded-user': 'anna' }
    const { status } = await fetch(`http://127.0.0.1:${port}/icon.svg`, { headers })
    return [status, warnings.filter(text => text.includes('proxy.addresses')).length]
  }
  for (const trusted of ['127.0.0.0/8', '127.0.0.1/32', '127.0.0.1', '::ffff:127.0.0.1'])
    assert.deepEqual(await statusWith('fd00::/8', trusted), [200, 0], trusted)
  assert.deepEqual(await statusWith('10.0.0.0/8', '127.0.0.2/31', '::1'), [401, 0])
  assert.deepEqual(await statusWith('localhost', '127.0.0.1/', '127.0.0.1/33'), [401, 3])
})

/** Unlike `fetch`, this can set the header Host. */
async function send(port: number, path: string, headers: Record<string, string> = {}, method = 'GET') {
  const sent = request({ host: '127.0.0.1', port, path, method, headers, agent: false }).end()
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const text = path.endsWith('/live') ? '' : await textOf(response)
  response.destroy()
  return { status: response.statusCode, headers: response.headers, text }
}

const origin = 'http://tools.example.org:81'
const host = 'tools.example.org:81'

test('if publicUrl is not set, the error for a rejected proxy request suggests setting it', async t => {
  const { port } = await start(t, {})
  assert.match((await send(port, '/api/topics', { origin }, 'POST')).text, /publicUrl/)
  assert.match((await send(port, '/', { host })).text, /publicUrl/)
  assert.match((await send(port, '/', { 'x-forwarded-prefix': '/kafka' })).text, /publicUrl/)
  await assert.rejects(start(t, { publicUrl: `${origin}/api/kafka` }), /publicUrl/)
})

test('the public URL works whether or not the proxy passes on its host and path', async t => {
  const { port } = await start(t, { publicUrl: `${origin}/kafka/` })
  for (const base of ['', '/kafka'])
    for (const headers of [{}, { host }]) {
      const { text } = await send(port, `${base}/topics/a.b`, headers)
      const script = /src="\/kafka(\/assets\/[^"]+)"/.exec(text)![1]
      assert.equal((await send(port, base + script, headers)).status, 200)
      assert.equal((await send(port, `${base}/api/live`, headers)).headers['x-accel-buffering'], 'no')
      const post = (from: string) => send(port, `${base}/api/topics`, { ...headers, origin: from }, 'POST')
      assert.match((await post(origin)).text, /the body needs/)
      assert.equal((await post('http://tools.example.org:82')).status, 403)
    }
  assert.equal((await send(port, '/', { host: 'other.example.org' })).status, 403)
})

test('the dashboard loads from a public URL that has an underscore in its host and no trailing slash', async t => {
  const { port } = await start(t, { publicUrl: 'http://kafka_ui.example.org/tools/kafka' })
  for (const path of ['/tools/kafka', '/tools/kafka?since=1'])
    assert.match(
      (await send(port, path, { host: 'kafka_ui.example.org' })).text,
      /src="\/tools\/kafka\/assets\//,
    )
})

test('the login flow and the session cookie use the path of the public URL', async t => {
  const publicUrl = 'https://tools.example.org/kafka'
  const { port } = await start(t, { publicUrl }, { people: {} })
  const { headers } = await send(port, '/logout', { origin: 'https://tools.example.org' }, 'POST')
  assert.equal(headers.location, '/kafka/')
  assert.match(String(headers['set-cookie']), /Path=\/kafka;.*Secure/)
})
