import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkHistory, type Operation } from './history.ts'
import { live } from './scenario.ts'

// Tests the checkers and the simulator: each history violates one guarantee, and one cluster has disks that
// ignore syncs.

const at = (
  calledMs: number,
  zxid: number,
  more: Partial<Operation> & { version?: number; path?: string } = {},
): Operation => {
  const { version = zxid, path = '/k', ...rest } = more
  const sight = { path, value: `v${zxid}`, mzxid: BigInt(zxid), version }
  return { session: 1, kind: 'write', calledMs, returnedMs: calledMs + 1, sights: [sight], ...rest }
}

test('a correct history is accepted, even with writes whose result is unknown', () => {
  checkHistory([
    at(0, 1),
    at(10, 2, { kind: 'read' }),
    at(20, 5),
    at(30, 5, { kind: 'sync-read', session: 2 }),
  ])
})

test('two values for one zxid, and a version that does not rise with the zxid, are reported', () => {
  const other = at(10, 1, { kind: 'read' })
  assert.throws(
    () => checkHistory([at(0, 1), { ...other, sights: [{ ...other.sights[0]!, value: 'x' }] }]),
    /two things of one zxid/,
  )
  assert.throws(() => checkHistory([at(0, 1, { version: 7 }), at(10, 2, { version: 7 })]), /comes after/)
})

test('a write that is ordered before one that was acknowledged earlier is reported', () => {
  assert.throws(() => checkHistory([at(0, 5), at(10, 4, { session: 2, path: '/other' })]), /comes before/)
})

test('a read after a sync that misses an acknowledged write is reported, but a plain read is not', () => {
  const history = [at(0, 1), at(10, 2), at(20, 1, { kind: 'sync-read', session: 2 })]
  assert.throws(() => checkHistory(history), /a synced read/)
  checkHistory([at(0, 1), at(10, 2), at(20, 1, { kind: 'read', session: 2 })])
})

test('a session that sees an older state than before is reported, also across znodes', () => {
  assert.throws(() => checkHistory([at(0, 2), at(10, 1, { kind: 'read' })]), /is missing/)
  const other = { session: 2, path: '/other' } as const
  const history = [at(0, 1), at(10, 2), at(20, 3, { path: '/other' }), at(30, 3, { ...other, kind: 'read' })]
  assert.throws(() => checkHistory([...history, at(40, 1, { session: 2, kind: 'read' })]), /is missing/)
})

test('disks that only pretend to sync lose acknowledged writes, and the checker reports that', async () => {
  let found: number | null = null
  for (let seed = 1; seed <= 40 && found === null; seed++) {
    await live(seed, { areDisksLying: true }).catch(() => {
      found = seed
    })
  }
  assert.notEqual(found, null)
})

test('a seed leads to the same events each time', async () => {
  assert.deepEqual(await live(7), await live(7))
})
