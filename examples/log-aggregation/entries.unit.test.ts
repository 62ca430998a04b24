import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from './entries.ts'

test('a line of pino without a message keeps its level and its time', () => {
  const line = '{"level":50,"time":1000,"orderId":7}'
  assert.deepEqual(parse(line, 2_000), { atMs: 1_000, level: 'error', message: line })
})

test('JSON with named levels, and the dates of web servers, are read', () => {
  const read = (line: string) => {
    const { atMs, level } = parse(line, Date.UTC(2030))
    return `${new Date(atMs).toISOString()} ${level}`
  }
  assert.equal(read('{"time":"2021-01-01T01:00:00Z","level":"error"}'), '2021-01-01T01:00:00.000Z error')
  assert.equal(read('{"time":1609462800000,"level":"warn"}'), '2021-01-01T01:00:00.000Z warn')
  assert.equal(read('10.0.0.1 - - [10/Oct/2020:13:55:36 +0200] "GET /"'), '2020-10-10T11:55:36.000Z info')
})
