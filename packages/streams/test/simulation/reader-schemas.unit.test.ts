import assert from 'node:assert/strict'
import { test } from 'node:test'
import { topic } from '../../src/index.ts'
import { avro, schemasInMemory } from '../../src/schemas/avro.ts'
import { first, others, setUp, words } from './stage.ts'

test('an application whose own Avro schema is invalid stops, and makes no dead letter', async () => {
  const registry = schemasInMemory()
  const { run, send, recordsOf, world, site } = await setUp((application, report) => {
    const value = avro<string>(registry, 'words-value', 'no such type')
    application.stream(topic(words.name, { value })).peek(word => report(word))
  })
  await run(first, { onError: { deadLetters: others.name } })
  await send({ topic: words.name, value: avro(registry, 'words-value', 'string').serialize('apple') })
  await world.pass(5_000)
  assert.deepEqual(await recordsOf(others.name), [])
  assert.match(site.problems.join(), /the schema for reading words-value is unusable/)
})
