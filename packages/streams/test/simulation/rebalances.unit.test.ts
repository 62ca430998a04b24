import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { Output } from '../../src/runtime/output.ts'
import { first, second, setUp, third, words } from './stage.ts'

/** An instance that owns the only task, and has committed one record. */
async function sceneWithOwner() {
  const scene = await setUp((application, report) =>
    application.stream(words).peek((_, word) => report(`${word}`)),
  )
  const owner = await scene.run(first)
  await scene.resultOf('tea')
  await scene.world.pass(1_500)
  return { ...scene, owner }
}

test('a task that stays with its instance restarts only if another instance has committed its offsets', async t => {
  const { world, run, owner } = await sceneWithOwner()
  const restart = t.mock.method(owner.tasks, 'restart')
  await run(second)
  await world.pass(2_000)
  assert.equal(restart.mock.callCount(), 0)
  const foreign = [{ topic: words.name, partition: 0, offset: 2, metadata: '' }]
  t.mock.method(Admin.prototype, 'listConsumerGroupOffsets', async () => foreign)
  await run(third)
  await world.until('the task restarts', 5_000, () => restart.mock.callCount() > 0)
})

test('an instance processes nothing while it waits for its next assignment', async () => {
  const { world, run, send, results } = await sceneWithOwner()
  await run(second, { sessionTimeout: 8_000 })
  await world.pass(2_000)
  world.machine(second).freeze()
  await run(third)
  await world.pass(1_500)
  await send({ topic: words.name, key: 'jam', value: '' })
  await world.pass(1_000)
  assert.deepEqual(results, ['tea'])
  await world.until('the rebalance is over', 20_000, () => results.includes('jam'))
})

for (const role of ['owner', 'newcomer'] as const)
  test(`the ${role} closes at once while the group waits for a crashed instance`, async () => {
    const { world, run, owner, warnings } = await sceneWithOwner()
    await run(second, { sessionTimeout: '45s' })
    await world.pass(2_000)
    world.machine(second).freeze()
    const newcomer = await run(third)
    await world.pass(1_500)
    const startMs = world.nowMs
    await { owner, newcomer }[role].stop()
    assert.ok(world.nowMs - startMs < 1_000, `it took ${world.nowMs - startMs} ms`)
    assert.deepEqual(warnings, [])
  })

test('a rebalance waits for the commit that is under way', async t => {
  const { world, run } = await sceneWithOwner()
  const commit = t.mock.method(Output.prototype, 'commit', () => new Promise(() => {}))
  await world.until('a commit begins', 2_000, () => commit.mock.callCount() === 1)
  await run(second)
  await world.pass(1_500)
  assert.equal(commit.mock.callCount(), 1)
})
