// The calls for equal keys run one after another, and the calls for different keys run at the same time.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { app, json, testDriver, text, topic } from '../src/index.ts'

const words = topic('words', { key: text, value: text })

/** Makes one call for each key, and returns the highest number of calls that were under way at once. */
async function concurrencyOf(...keys: object[]): Promise<number> {
  let underWay = 0
  let highest = 0
  const application = app('asking')
  application
    .stream(words)
    .keyBy(word => keys[Number(word)]!, json())
    .mapValuesAsync(async () => {
      highest = Math.max(highest, ++underWay)
      await setImmediate()
      return underWay--
    })
  const driver = testDriver(application)
  for (const i of keys.keys()) driver.send(words, 'a', `${i}`)
  await driver.settle()
  return highest
}

test('binary keys differ even if only their last byte does', async () => {
  const keys = ['a', 'b'].map(last => Buffer.from(last.padStart(200)))
  assert.equal(await concurrencyOf(...keys), 2)
  assert.equal(await concurrencyOf(...keys.map(id => ({ id }))), 2)
})

test('the class of a key does not matter, because a topic does not keep it', async () => {
  class Customer {
    id = 1
  }
  assert.equal(await concurrencyOf(new Customer(), { id: 1 }, { __proto__: null, id: 1 }), 1)
})
