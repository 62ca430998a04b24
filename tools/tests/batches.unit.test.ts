import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { batchesOf } from './batches.ts'

const fileIn = (owner: string, name: string | number) => join('packages', owner, 'test', `${name}.test.ts`)

test('every file is in exactly one batch, with files of its own package', () => {
  const files = [...Array.from({ length: 30 }, (_, index) => fileIn('broker', index)), fileIn('zab', 'votes')]
  const batches = batchesOf(files, () => '').map(batch => batch.files)
  assert.deepEqual(batches.flat().sort(), files.toSorted())
  assert.deepEqual(
    batches.map(batch => batch.length),
    [10, 10, 10, 1],
  )
})

test('a file shares no process if it has top-level hooks or servers, or changes its process', () => {
  const isShared = (source: string) => batchesOf([fileIn('broker', 'a')], () => source)[0]!.isShared
  for (const source of [
    'before(start)',
    'const server = await start()',
    "  process.env.TZ = 'UTC'",
    "t.mock.method(performance, 'now')",
  ])
    assert.equal(isShared(source), false, source)
  assert.equal(isShared('  await using server = await start(process.execPath)'), true)
})
