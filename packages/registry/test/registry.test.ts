import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { ask, startRegistry } from './registries.ts'

let cluster: TestCluster
let registry: Awaited<ReturnType<typeof startRegistry>>
const request = (method: string, path: string, body?: unknown) => ask(registry.url, method, path, body)
const code = async (method: string, path: string, body?: unknown) =>
  (await request(method, path, body)).body.error_code

before(async () => {
  cluster = await startCluster()
  registry = await startRegistry(cluster)
})
after(async () => {
  await registry.server.stop()
  await cluster.stop()
})

const record = (name: string, ...fields: object[]) => JSON.stringify({ type: 'record', name, fields })
const id = { name: 'id', type: 'string' }
const total = { name: 'total', type: 'int' }

test('a schema gets an id, by which everybody finds it', async () => {
  const schema = record('Order', id)
  assert.deepEqual(await request('POST', '/subjects/orders-value/versions', { schema }), {
    status: 200,
    body: { id: 1 },
  })
  // Another layout is the same schema, and another subject shares its id.
  const spaced = JSON.stringify(JSON.parse(schema), null, 2)
  assert.equal((await request('POST', '/subjects/orders-value/versions', { schema: spaced })).body.id, 1)
  assert.equal((await request('POST', '/subjects/copies-value/versions', { schema })).body.id, 1)
  assert.deepEqual((await request('GET', '/schemas/ids/1')).body, { schema })
  assert.deepEqual((await request('GET', '/subjects')).body, ['copies-value', 'orders-value'])
  assert.deepEqual((await request('GET', '/subjects/orders-value/versions/latest')).body, {
    subject: 'orders-value',
    version: 1,
    id: 1,
    schema,
  })
  assert.deepEqual((await request('GET', '/schemas/ids/1/versions')).body, [
    { subject: 'orders-value', version: 1 },
    { subject: 'copies-value', version: 1 },
  ])
  assert.deepEqual((await request('POST', '/subjects/orders-value', { schema })).body.version, 1)
})

test('a body that is not UTF-8 is refused instead of being stored with replacement characters', async () => {
  const text = JSON.stringify({
    schema: JSON.stringify({ type: 'fixed', name: 'Size', size: 1, doc: 'Größe' }),
  })
  const post = (body: Buffer<ArrayBuffer>) =>
    fetch(`${registry.url}/subjects/sizes/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    })
  assert.match(await (await post(Buffer.from(text, 'latin1'))).text(), /not valid UTF-8/)
  assert.equal((await post(Buffer.from(text))).status, 200)
  assert.match((await request('GET', '/subjects/sizes/versions/1')).body.schema, /Größe/)
})

test('a change that breaks readers is rejected, and the level decides what breaks', async () => {
  const post = (schema: string) => request('POST', '/subjects/levels-value/versions', { schema })
  await post(record('Order', id))
  const refused = await post(record('Order', id, total))
  assert.equal(refused.status, 409)
  assert.equal(refused.body.error_code, 40901)
  assert.match(refused.body.message, /READER_FIELD_MISSING_DEFAULT_VALUE.*total/)
  const check = '/compatibility/subjects/levels-value/versions/latest?verbose=true'
  const checked = await request('POST', check, { schema: record('Order', id, total) })
  assert.equal(checked.body.is_compatible, false)
  assert.equal(await code('GET', '/config/levels-value'), 40408)
  assert.deepEqual((await request('PUT', '/config/levels-value', { compatibility: 'forward' })).body, {
    compatibility: 'FORWARD',
  })
  assert.deepEqual((await request('GET', '/config/levels-value')).body, { compatibilityLevel: 'FORWARD' })
  assert.equal((await post(record('Order', id, total))).status, 200)
  assert.deepEqual((await request('DELETE', '/config/levels-value')).body.compatibilityLevel, 'FORWARD')
  assert.deepEqual((await request('GET', '/config')).body, { compatibilityLevel: 'BACKWARD' })
  assert.equal(await code('PUT', '/config', { compatibility: 'sideways' }), 42203)
  assert.match((await request('PUT', '/config', { aliasForDeks: 'a' })).body.message, /aliasForDeks/)
})

test('soft-deleted schemas stay readable by id until they are deleted permanently', async () => {
  const schema = record('Passing', id)
  const { body } = await request('POST', '/subjects/passing/versions', { schema })
  assert.equal(await code('DELETE', '/subjects/passing?permanent=true'), 40405)
  assert.deepEqual((await request('DELETE', '/subjects/passing')).body, [1])
  assert.equal(await code('GET', '/subjects/passing/versions'), 40401)
  assert.equal(await code('DELETE', '/subjects/passing'), 40404)
  assert.deepEqual((await request('GET', '/subjects/passing/versions?deleted=true')).body, [1])
  assert.deepEqual((await request('GET', `/schemas/ids/${body.id}`)).body, { schema })
  // It comes back with its id, as a new version.
  assert.equal((await request('POST', '/subjects/passing/versions', { schema })).body.id, body.id)
  assert.deepEqual((await request('GET', '/subjects/passing/versions')).body, [2])
  assert.equal((await request('DELETE', '/subjects/passing/versions/2')).body, 2)
  assert.deepEqual((await request('DELETE', '/subjects/passing?permanent=true')).body, [1, 2])
  assert.equal(await code('GET', `/schemas/ids/${body.id}`), 40403)
})

test('a schema that others reference cannot be deleted', async () => {
  const money = JSON.stringify({
    type: 'record',
    name: 'Money',
    namespace: 'shop',
    fields: [{ name: 'cents', type: 'long' }],
  })
  await request('POST', '/subjects/money/versions', { schema: money })
  const bill = record('Bill', { name: 'sum', type: 'shop.Money' })
  assert.equal(await code('POST', '/subjects/bills/versions', { schema: bill }), 42201)
  const references = [{ name: 'shop.Money', subject: 'money', version: 1 }]
  const made = await request('POST', '/subjects/bills/versions', { schema: bill, references })
  assert.equal(made.status, 200, JSON.stringify(made.body))
  assert.deepEqual((await request('GET', '/subjects/money/versions/1/referencedby')).body, [made.body.id])
  assert.equal(await code('DELETE', '/subjects/money'), 42206)
  assert.deepEqual((await request('GET', `/schemas/ids/${made.body.id}`)).body, { schema: bill, references })
})

test('contexts keep schemas apart, each with its own ids', async () => {
  const schema = record('Inner', id)
  assert.equal((await request('POST', '/subjects/:.staging:orders/versions', { schema })).body.id, 1)
  assert.deepEqual((await request('GET', '/contexts')).body, ['.', '.staging'])
  assert.deepEqual((await request('GET', '/contexts/.staging/subjects')).body, [':.staging:orders'])
  assert.equal((await request('GET', '/contexts/.staging/schemas/ids/1')).body.schema, schema)
  assert.equal((await request('GET', '/contexts/.staging/subjects/orders/versions/1')).body.schema, schema)
  assert.notEqual((await request('GET', '/schemas/ids/1')).body.schema, schema)
})

test('modes protect schemas, and IMPORT takes those of another registry with their ids', async () => {
  const schema = record('Copy', id)
  assert.equal(await code('POST', '/subjects/copy/versions', { schema, id: 700, version: 3 }), 42205)
  assert.deepEqual((await request('PUT', '/mode/copy', { mode: 'IMPORT' })).body, { mode: 'IMPORT' })
  assert.equal(
    (await request('POST', '/subjects/copy/versions', { schema, id: 700, version: 3 })).body.id,
    700,
  )
  assert.deepEqual((await request('GET', '/subjects/copy/versions')).body, [3])
  await request('PUT', '/mode/copy', { mode: 'READONLY' })
  assert.equal(await code('DELETE', '/subjects/copy'), 42205)
  await request('DELETE', '/mode/copy')
  assert.equal(await code('GET', '/mode/copy'), 40409)
  assert.equal(await code('PUT', '/mode', { mode: 'SLEEPY' }), 42204)
})

test('invalid requests get the error codes that clients expect', async () => {
  assert.equal(await code('GET', '/schemas/ids/9999'), 40403)
  assert.equal(await code('GET', '/subjects/nothing/versions/1'), 40401)
  assert.equal(await code('GET', '/subjects/orders-value/versions/77'), 40402)
  assert.equal(await code('GET', '/subjects/orders-value/versions/zero'), 42202)
  assert.equal(await code('POST', '/subjects/bad/versions', { schema: '{"type":"rekord"}' }), 42201)
  assert.equal(await code('POST', '/subjects/bad/versions', { schema: `${'['.repeat(50_000)}` }), 42201)
  for (const path of ['/nowhere', '/subjects/%zz/versions', '/contexts/%zz/subjects/a/versions'])
    assert.equal((await request('GET', path)).status, 404, path)
  assert.equal(
    (await fetch(`${registry.url}/subjects/bad/versions`, { method: 'POST', body: '{' })).status,
    400,
  )
})

test('cross-site requests from a browser are rejected', async () => {
  const body = { schema: record('Foreign') }
  const from = (headers: Record<string, string>, method = 'POST') =>
    ask(registry.url, method, '/subjects/foreign/versions', method === 'POST' ? body : undefined, headers)
  assert.equal((await from({ origin: 'http://example.org' })).status, 403)
  assert.equal((await from({ origin: registry.url })).status, 200)
  assert.equal((await from({ 'sec-fetch-site': 'cross-site' })).status, 403)
  assert.equal((await from({}, 'GET')).status, 200)
})

test('a new instance knows all schemas from the topic', async () => {
  const before = (await request('GET', '/schemas')).body
  const second = await startRegistry(cluster)
  assert.deepEqual((await ask(second.url, 'GET', '/schemas')).body, before)
  await second.server.stop()
})

test('the registry reports its programming errors to Prometheus', async () => {
  const response = await fetch(`${registry.url}/metrics`)
  assert.match(await response.text(), /^vivarium_bugs_total 0$/m)
})
