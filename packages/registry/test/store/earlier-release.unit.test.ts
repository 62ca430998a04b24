// The fixture holds the records that commit 87c19a69 wrote to `_schemas`, and its responses to some requests.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { reads } from '../../src/http/reads.ts'
import { parseSchema } from '../../src/schemas/parse.ts'
import { decodeRecord } from '../../src/store/records.ts'
import fixture from '../fixtures/schemas-87c19a69.json' with { type: 'json' }
import { Memory, proto } from '../operations/memory.ts'

function opened(): Memory {
  const registry = new Memory()
  for (const [key, value] of fixture.records)
    registry.state.apply(decodeRecord(Buffer.from(key!), value ? Buffer.from(value) : null)!)
  return registry
}

test('a schemas topic written by an earlier release gives the same responses', async () => {
  const app = reads(opened())
  for (const [path, answer] of Object.entries(fixture.answers))
    assert.deepEqual(await (await app.request(path)).json(), answer, path)
})

test('schemas stored by an earlier release keep their ids when producers register them again', () => {
  const registry = opened()
  for (const subject of registry.state.subjects)
    for (const { id, schema, schemaType = 'AVRO', references = [] } of registry.state.activeVersions(subject))
      assert.equal(registry.register(subject, { schema, schemaType, references }).id, id, subject)
  const parcel = proto(
    'package shop; message Parcel { oneof to { string town = 1; int32 box = 2; } map<string, string> tags = 3; }',
  )
  const descriptor = parseSchema('PROTOBUF', parcel.schema).formatted('serialized')
  assert.equal(registry.register('parcels-value', { ...parcel, schema: descriptor }).version, 1)
})

test('subjects stored by an earlier release accept new versions, even if their stored schema would be rejected today', () => {
  const registry = opened()
  const note = JSON.parse(registry.state.latest('notes-value')!.schema)
  assert.equal(
    registry.register('notes-value', { schema: JSON.stringify({ ...note, doc: 'A note' }) }).id,
    10,
  )
  assert.equal(registry.register('loops-value', { schemaType: 'JSON', schema: '{"type":"object"}' }).id, 11)
})
