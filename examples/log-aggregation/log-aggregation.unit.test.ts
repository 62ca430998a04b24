import assert from 'node:assert/strict'
import { test } from 'node:test'
import { testDriver } from 'vivarium/streams'
import { type Line, lines, logs, perMinute, problems, samples, search } from './logs.ts'

test('problems are collected and found by their words, and other lines are counted and sampled', () => {
  const driver = testDriver(logs)
  const write = (service: string, level: Line['level'], message: string) =>
    driver.send(lines, null, { service, level, message })
  for (let i = 0; i < 250; i++) write('shop', 'info', `order ${i}`)
  write('shop', 'error', 'Timeout while asking billing')
  write('mail', 'warn', 'timeout of the server')

  assert.deepEqual(
    driver.read(problems).map(({ key }) => key),
    ['shop', 'mail'],
  )
  assert.equal(driver.read(samples).length, 3)
  assert.equal(driver.table(perMinute).get('shop info'), 250)
  assert.deepEqual(
    driver
      .table(search)
      .get('timeout')
      ?.map(({ service }) => service),
    ['shop', 'mail'],
  )
  assert.equal(driver.table(search).get('order'), null)
})

test('a log line that is a minute older than the previous line is not dropped as late', () => {
  const noon = Date.UTC(2026, 0, 1, 12)
  const driver = testDriver(logs)
  const line: Line = { service: 'shop', level: 'info', message: 'order accepted' }
  for (const timestampMs of [noon + 60_000, noon]) driver.send(lines, null, line, timestampMs)
  assert.equal(driver.dropped.late, 0)
})
