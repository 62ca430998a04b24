// An error keeps an instance from finishing its records, and the instance waits or is closed. In virtual time.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { brokerFaults } from '../../../test-support/src/simulation/site.ts'
import type { StartOptions } from '../../src/index.ts'
import { first, others, second, setUp, words } from './stage.ts'

const values = ['tea', 'jam', 'oil']
const records = values.map(value => ({ topic: words.name, key: value, value }))

/** Copies records. `onValue` sees each one after its copy was passed to the producer. */
async function copying(options: Partial<StartOptions>, onValue: (value: string) => void) {
  const stage = await setUp(application => {
    const stream = application.stream(words)
    stream.to(others)
    stream.peek(onValue)
  })
  const instance = await stage.run(first, options)
  await stage.world.until('it runs', 10_000, () => instance.tasks.running.size === 1)
  /** Returns the copies, without the repetitions that the guarantee allows. */
  async function copies(): Promise<string[]> {
    const all = (await stage.recordsOf(others.name)).map(({ value }) => `${value}`)
    return options.guarantee === 'exactly-once' ? all : [...new Set(all)]
  }
  async function copiesAfterTakeOver(): Promise<string[]> {
    await stage.run(second, options)
    await stage.world.pass(15_000)
    return copies()
  }
  return { ...stage, instance, copies, copiesAfterTakeOver }
}

/** Sends the records, and kills all brokers before their copies are written. */
async function copyingIntoOutage(options: Partial<StartOptions>) {
  let isFirstTime = true
  const stage = await copying(options, () => {
    if (isFirstTime) brokerFaults['all brokers killed']!(stage)
    isFirstTime = false
  })
  await stage.send(...records)
  return stage
}

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee}, closing while the output topic refuses writes loses no record`, async () => {
    const stage = await copying({ guarantee }, () => {})
    const { world, site, admin, instance } = stage
    const change = new Admin(admin).alterConfigs(
      { type: 'topic', name: others.name },
      { 'min.insync.replicas': '2' },
    )
    await during(world, 'the change', change)
    brokerFaults['broker shut down']!(stage)
    await world.pass(5_000)
    await stage.send(...records)
    await world.pass(2_000)
    let isClosed = false
    void instance.close().then(() => {
      isClosed = true
    })
    await world.until('it gives up the writes', 300_000, () => isClosed)
    await site.recover()
    assert.deepEqual(await stage.copiesAfterTakeOver(), values)
    assert.match(stage.warnings.join(), /closing without a final commit/)
  })

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee}, an instance outlasts an outage that is longer than the delivery timeout`, async () => {
    const stage = await copyingIntoOutage({ guarantee })
    await stage.world.pass(150_000)
    await stage.site.recover()
    await stage.world.pass(10_000)
    assert.deepEqual([await stage.copies(), stage.site.problems], [values, []])
  })

for (const outageMs of [3_000, 4_000, 5_000])
  test(`closing during an outage of all brokers that lasts another ${outageMs} ms loses no record`, async () => {
    const stage = await copyingIntoOutage({ guarantee: 'exactly-once', retryForMs: 2_000 })
    const { world, site, instance } = stage
    await world.pass(5_000)
    void instance.close()
    await world.pass(outageMs)
    await site.recover()
    await instance.stop()
    assert.deepEqual(await stage.copiesAfterTakeOver(), values)
  })

test('a record that fails while the instance closes is not committed in part', async () => {
  let isFirstTime = true
  const stage = await copying({ guarantee: 'exactly-once' }, value => {
    if (value !== 'jam' || !isFirstTime) return
    isFirstTime = false
    void stage.instance.close()
    throw new Error('the database pool is closed')
  })
  await stage.send(...records)
  await stage.world.until('it fails', 10_000, () => !isFirstTime)
  await stage.instance.stop()
  assert.deepEqual(await stage.copiesAfterTakeOver(), values)
})

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee}, the warning about a failed final commit names the cause`, async () => {
    const stage = await copying({ guarantee, commitEvery: '1m' }, () => {})
    const { world, admin, instance } = stage
    const change = new Admin(admin).alterConfigs(
      { type: 'topic', name: others.name },
      { 'max.message.bytes': '1' },
    )
    await during(world, 'the change', change)
    await world.pass(1_000)
    await stage.send(records[0]!)
    await world.pass(1_000)
    await instance.stop()
    assert.match(stage.warnings.join(), /closing without a final commit.*MESSAGE_TOO_LARGE/)
  })
