import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isLoopback, parseExact, parseLossless, partitionPoint } from '../src/base/index.ts'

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
