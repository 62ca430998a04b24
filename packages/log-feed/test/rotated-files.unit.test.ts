import assert from 'node:assert/strict'
import { test } from 'node:test'
import { byAge, rotationIn } from '../src/node/rotated-files.ts'
import { type Candidate, generationsOf } from '../src/node/rotation-order.ts'

test('the names of rotated files are recognised, and other files in the directory are ignored', () => {
  const rotated = [
    ...[
      'server.log.1',
      'server.log.1.gz',
      'server.log.gz',
      'server.log-20260302',
      'server.log.2026-03-02-14',
    ],
    ...['server-1.log', 'server.2026-03-02.0.log', 'server_2026-03-02T14.log.zip', 'server.1.log.zst'],
    ...['server.2026-03-02.0.log81726354.tmp', 'server-2026-03-02.gz', 'server.log.old'],
  ]
  const others = [
    'server.log',
    'server.log.lock',
    'server-audit.log',
    'server2.log',
    'server-1.out',
    'gc.log.1',
  ]
  assert.deepEqual(
    [...rotated, ...others].filter(name => rotationIn('server.log', name) !== null),
    rotated,
  )
  assert.equal(rotationIn('server-1.log', 'server-10.log'), null)
})

test('rotated files with equal timestamps are ordered by the numbers in their names', () => {
  for (const names of [
    ['a.log.10.gz', 'a.log.2', 'a.log.1'],
    ['a-2.log', 'a-10.log'],
    ['a.log.2026-03-01', 'a.log.2026-03-02'],
  ]) {
    const files = names.toReversed().map(path => ({ path, modifiedMs: 1, bornMs: 0 }))
    assert.deepEqual(
      files.sort(byAge).map(({ path }) => path),
      names,
    )
  }
})

test('another server’s log is not mistaken for a rotated file with a similar name', () => {
  const file = (path: string, bornMs: number, modifiedMs: number, wasCurrent = false): Candidate => ({
    path,
    inode: path,
    head: `${path}\n`,
    sizeBytes: 1,
    bornMs,
    modifiedMs,
    wasCurrent,
    format: 'plain',
    isAmbiguous: true,
    isNamed: true,
    successor: null,
  })
  const rotated = [file('server.log.1', 10_000, 20_000, true), file('server-1.log', 20_000, 30_000)]
  const others = [file('server-2.log', 5_000, 25_000), file('server-3.log', 15_000, 50_000)]
  const generations = generationsOf([...others, ...rotated], file('server.log', 30_000, 50_000, true))
  assert.deepEqual(
    generations.map(generation => generation.file),
    rotated,
  )
})
