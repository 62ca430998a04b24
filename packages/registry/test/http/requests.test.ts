import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { parseSchema } from '../../src/schemas/parse.ts'
import { record } from '../operations/memory.ts'
import { ask } from '../registries.ts'

let cluster: TestCluster
const request = async (method: string, path: string, body?: unknown) =>
  (await ask(cluster.schemaRegistry, method, path, body, { 'confluent-accept-unknown-properties': 'true' }))
    .body
const get = (path: string) => request('GET', path)
const withField = (name: string) => record({ name, type: 'int', default: 0 })

before(async () => {
  cluster = await startCluster({ schemaRegistry: true })
})
after(() => cluster.stop())

test('a schema has a guid, which is the same in every context', async () => {
  const { id, guid } = await request('POST', '/subjects/guids/versions/', withField('guid'))
  await request('POST', '/contexts/.copy/subjects/guids/versions', withField('guid'))
  assert.equal((await get(`/schemas/guids/${guid}`)).schema, withField('guid').schema)
  assert.deepEqual(await get(`/schemas/guids/${guid}/ids`), [
    { context: '.', id },
    { context: '.copy', id: 1 },
  ])
  assert.equal((await get('/schemas/guids/none')).error_code, 40403)
  assert.deepEqual(await get('/contexts/?contextPrefix=.c'), ['.copy'])
})

test('a client that registers a Protobuf descriptor gets a descriptor in the response', async () => {
  const schema = parseSchema('PROTOBUF', 'message M {}').formatted('serialized')
  for (const attempt of ['new', 'known'])
    assert.equal(
      (await request('POST', '/subjects/described/versions', { schemaType: 'PROTOBUF', schema })).schema,
      schema,
      attempt,
    )
})

test('a version reports when it was registered and whether it is deleted', async () => {
  for (const name of ['a', 'b']) await request('POST', '/subjects/times/versions', withField(name))
  const { ts, deleted } = await get('/subjects/times/versions/1')
  assert.deepEqual([ts > 0, deleted], [true, false])
  await request('DELETE', '/subjects/times/versions/1/')
  assert.partialDeepStrictEqual(await get('/subjects/times/versions/1?deleted=true'), { ts, deleted: true })
  assert.deepEqual(await get('/subjects/times/versions?deletedAsNegative=true'), [-1, 2])
  assert.deepEqual(await get('/subjects?deletedOnly=true'), [])
})

test('an alias stands for its subject until it is removed', async () => {
  assert.deepEqual(await request('PUT', '/config/old-name', { alias: 'new-name', normalize: false }), {
    alias: 'new-name',
    normalize: false,
  })
  assert.equal((await request('POST', '/subjects/old-name/versions', record())).subject, 'new-name')
  assert.partialDeepStrictEqual(await get('/schemas?subjectPrefix=old&aliases=true'), [
    { subject: 'new-name', aliases: ['old-name'] },
  ])
  await request('PUT', '/config/old-name', { alias: null })
  assert.deepEqual(await get('/config/old-name/'), { normalize: false, compatibilityLevel: 'BACKWARD' })
  assert.equal((await get('/subjects/old-name/versions')).error_code, 40401)
})

test('references stay in their context, and a deleted version cannot be newly referenced', async () => {
  await request('POST', '/subjects/:.refs:part/versions', record())
  const user = { schema: '["null","R"]', references: [{ name: 'R', subject: 'part', version: -1 }] }
  await request('POST', '/subjects/:.refs:user/versions', user)
  const { references } = await get('/subjects/:.refs:user/versions/1?referenceFormat=qualified')
  assert.deepEqual(references, [{ name: 'R', subject: ':.refs:part', version: 1 }])
  assert.deepEqual(await get('/subjects/:.refs:user/versions/1/schema?format=resolved'), [
    'null',
    JSON.parse(record().schema),
  ])
  for (const name of ['user', 'part']) await request('DELETE', `/subjects/:.refs:${name}`)
  const again = { ...user, references: [{ name: 'R', subject: 'part', version: 1 }] }
  assert.match((await request('POST', '/subjects/:.refs:other/versions', again)).message, /which is deleted/)
})

test('the modes of a context are removed recursively', async () => {
  await request('PUT', '/mode/:.modes:a', { mode: 'READONLY' })
  assert.deepEqual(await request('DELETE', '/contexts/.modes/mode?recursive=true'), { mode: null })
  assert.equal((await get('/mode/:.modes:a')).error_code, 40409)
})

test('invalid and unsupported requests are rejected with the cause', async () => {
  const post = (body: object) => request('POST', '/subjects/refused/versions', body)
  const wrongDefault = record({ name: 'note', type: 'string', default: null })
  assert.equal((await post(wrongDefault)).error_code, 42201)
  assert.equal(
    (await post({ ...record(), ruleSet: { migrationRules: [{ name: 'r', type: 'CEL', mode: 'READ' }] } }))
      .error_code,
    42210,
  )
  assert.match(
    (await post({ ...record(), schemaTagsToAdd: [{}] })).message,
    /schemaTagsToAdd: is not supported/,
  )
  const checked = await request('POST', '/compatibility/subjects/refused/versions?verbose=true', wrongDefault)
  assert.deepEqual([checked.is_compatible, checked.messages.length], [false, 1])
})
