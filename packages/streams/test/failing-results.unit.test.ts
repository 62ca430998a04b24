// One record can make the results of many others due. If one of these fails, `onError` applies to it alone.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  app,
  RecordError,
  type Stream,
  session,
  testDriver,
  text,
  topic,
  tumbling,
  within,
} from '../src/index.ts'

const clicks = topic('clicks', { value: text })
const orders = topic('orders', { value: text })

type Due = (clicked: Stream<string, string>, ordered: Stream<string, string>) => Stream<string, unknown>

const steps: Record<string, Due> = {
  'tumbling windows': clicked =>
    clicked
      .groupByKey()
      .window(tumbling(10, { grace: 0, emit: 'close' }))
      .count('counts')
      .toStream()
      .keyBy((_, { key }) => key),
  sessions: clicked =>
    clicked
      .groupByKey()
      .window(session(10, { grace: 0, emit: 'close' }))
      .count('counts')
      .toStream()
      .keyBy((_, { key }) => key),
  'rows that were held back': clicked => clicked.groupByKey().count('counts').suppress('calm', 10).toStream(),
  'records without a partner': (clicked, ordered) =>
    clicked.leftJoin('bought', ordered, within(10, { grace: 0 }), () => 1),
}

for (const [name, due] of Object.entries(steps))
  test(`${name}: after one result fails, the following results are still forwarded`, () => {
    const site = app('site')
    const seen: string[] = []
    due(site.stream(clicks), site.stream(orders)).peek((_, key) => {
      if (key === 'ann') throw new Error('ann is unknown')
      seen.push(key)
    })
    const driver = testDriver(site)
    for (const key of ['ann', 'bob', 'cat']) driver.send(clicks, key, 'x', 1)
    assert.throws(
      () => driver.send(clicks, 'dan', 'x', 100),
      // The record of dan is not at fault, and must not become a dead letter.
      error =>
        error instanceof RecordError && /ann is unknown/.test(error.message) && error.record.value === null,
    )
    driver.restart()
    driver.send(clicks, 'eve', 'x', 200)
    assert.deepEqual(seen, ['bob', 'cat', 'dan'])
  })

test('a timer that fails is an error for `onError`, too', () => {
  const site = app('site')
  const run = () => {
    throw new Error('no report')
  }
  site.stream(clicks).process('report', {
    stores: {},
    process: () => undefined,
    timers: [{ every: 10, by: 'wall-clock', run }],
  })
  assert.throws(() => testDriver(site).advance(10), RecordError)
})
