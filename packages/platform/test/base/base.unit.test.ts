import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  isLoopback,
  keepNewest,
  parseExact,
  parseLossless,
  partitionPoint,
  within,
} from '../../src/base/index.ts'

test('only localhost and loopback addresses count as loopback, not names that resemble them', () => {
  const loopback = ['localhost', 'LOCALHOST:80', '127.0.0.1', '127.255.0.9:9092', '::1', '[::1]', '[::1]:80']
  const others = [
    '',
    '0.0.0.0',
    '::',
    '::1:80',
    '128.0.0.1',
    '127.example.com',
    '127.0.0.1.example.com',
    '127.0.0.256',
    'localhost.example.com',
    'x127.0.0.1',
    'localhost\n',
  ]
  assert.deepEqual([...loopback, ...others].filter(isLoopback), loopback)
})

test('partitionPoint finds the boundary at every possible position', () => {
  for (let length = 0; length < 9; length++)
    for (let end = 0; end <= length; end++)
      assert.equal(
        partitionPoint(length, i => i < end),
        end,
      )
})

test('JSON numbers are parsed and printed without losing digits', () => {
  for (const text of ['1.0', '-0', '1E3', '9007199254740993', '[0.10,7,"1.0"]'])
    assert.equal(JSON.stringify(parseLossless(text)), text)
  assert.deepEqual(parseExact('[-9007199254740993,9007199254740991,"9007199254740993"]'), [
    -9007199254740993n,
    9007199254740991,
    '9007199254740993',
  ])
})

test('keepNewest evicts the oldest entries of a map or a set', () => {
  for (const entries of [new Set([0, 1, 2, 3]), new Map(['a', 'b', 'c', 'd'].entries())]) {
    keepNewest(entries, 4)
    assert.equal(entries.size, 4)
    keepNewest(entries, 2)
    assert.deepEqual([...entries.keys()], [2, 3])
  }
})

test('within gives the result, the error or nothing, and leaves no timer', async () => {
  const timers = new Set<() => void>()
  const after = (_ms: number, task: () => void) => {
    timers.add(task)
    return { cancel: () => timers.delete(task) }
  }
  assert.equal(await within({ after }, 10, Promise.resolve('done')), 'done')
  await assert.rejects(within({ after }, 10, Promise.reject(new Error('refused'))), /refused/)
  assert.equal(timers.size, 0)
  const late = within({ after }, 10, new Promise(() => {}))
  for (const task of timers) task()
  assert.equal(await late, undefined)
})

test('a time in microseconds needs no reviver, which is many times as slow', t => {
  const parse = t.mock.method(JSON, 'parse')
  assert.deepEqual(parseExact('{"us":1800000000000000}'), { us: 1_800_000_000_000_000 })
  assert.equal(parse.mock.calls[0]!.arguments.length, 1)
  for (const digits of ['9007199254740992', '-9999999999999999', '10000000000000001'])
    assert.equal(parseExact(digits), BigInt(digits))
})
