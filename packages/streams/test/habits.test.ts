// Common JavaScript idioms either work, or fail immediately with the reason.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { app, float64, int32, json, type Stream, testDriver, text, topic } from '../src/index.ts'

const visits = topic('visits', { value: text })

function driverOf(describe: (stream: Stream<string, string>) => void) {
  const site = app('site')
  describe(site.stream(visits))
  return testDriver(site)
}

test('a Set as an aggregate is rejected, because a restart would bring it back empty', () => {
  const driver = driverOf(stream =>
    stream
      .groupByKey()
      .aggregate('visitors', { start: () => new Set<string>(), add: (all, one) => new Set([...all, one]) }),
  )
  assert.throws(
    () => driver.send(visits, '/start', 'ann'),
    /a value of 'visitors' cannot be stored: JSON would lose the entries of the Set; use an array/,
  )
})

test('formats reject values that they would write as something else', () => {
  assert.throws(() => json().serialize({ prices: new Map([['tea', 2]]) }), /the Map in 'prices'/)
  assert.throws(() => json().serialize({ price: Promise.resolve(2) }), /the promise in 'price'.*await/)
  assert.equal(
    `${json().serialize({ none: {}, text: '{}', empty: new Set() })}`,
    '{"none":{},"text":"{}","empty":{}}',
  )
  for (const value of [1.5, Number.NaN, undefined])
    assert.throws(() => int32.serialize(value!), /takes a whole number/)
  assert.throws(() => float64.serialize(undefined as never), /takes a number, not undefined/)
})

test('an asynchronous predicate is rejected, because it would let every record pass', () => {
  const never = (async () => false) as never
  const steps: ((stream: Stream<string, string>) => void)[] = [
    stream => stream.filter(never),
    stream => stream.branch({ some: never }),
    stream => stream.toTable('latest').filter(never),
  ]
  for (const step of steps)
    assert.throws(() => driverOf(step).send(visits, '/start', 'ann'), /a predicate must be synchronous/)
})

test('a record is finished only when its asynchronous peek has finished, and fails if the peek fails', async () => {
  const stored: string[] = []
  const driver = driverOf(stream =>
    stream.peek(async visitor => {
      await setImmediate()
      if (visitor === 'eve') throw new Error('the database is away')
      stored.push(visitor)
    }),
  )
  driver.send(visits, '/start', 'ann')
  await driver.settle()
  assert.deepEqual(stored, ['ann'])
  driver.send(visits, '/start', 'eve')
  await assert.rejects(driver.settle(), /the database is away/)
})

test('a query builder that peek returns is run, as await would run it', async () => {
  const stored: string[] = []
  const insert = (visitor: string) => ({
    // biome-ignore lint/suspicious/noThenProperty: query builders are such objects.
    then: (done: (result: unknown) => void) => done(void stored.push(visitor)),
  })
  const driver = driverOf(stream => stream.peek(insert))
  driver.send(visits, '/start', 'ann')
  await driver.settle()
  assert.deepEqual(stored, ['ann'])
})
