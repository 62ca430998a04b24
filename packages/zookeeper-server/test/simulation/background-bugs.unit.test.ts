import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { ensembleOf } from '../../../test-support/src/simulation/ensemble.ts'

async function serverWhoseSnapshotFailsWith(error: Error) {
  const world = new World(1)
  const member = ensembleOf(1, world).members[0]!
  member.boot()
  await world.until('it serves', 10_000, () => member.isServing)
  const { database } = member.server!
  database.saveSnapshot = () => Promise.reject(error)
  database.beginSnapshot()
  await world.pass(125_000)
  const { view } = member.server!
  return {
    member,
    problems: view.problems(),
    failedTasks: new Map(view.monitor()).get('failed_background_tasks'),
  }
}

test('a server keeps serving after a bug in a background task, and keeps reporting it', async () => {
  const { member, problems, failedTasks } = await serverWhoseSnapshotFailsWith(new TypeError('planted'))
  assert.match(problems.join(), /has hit a bug \(TypeError: planted\)/)
  assert.equal(member.log.match(/has hit a bug \(TypeError: planted\)/g)?.length, 2)
  assert.equal(failedTasks, 1)
  assert.ok(member.isServing)
})

test('an operational error of a background task is not reported as a bug', async () => {
  const { problems, failedTasks } = await serverWhoseSnapshotFailsWith(new Error('too many open files'))
  assert.deepEqual([problems, failedTasks], [[], 0])
})
