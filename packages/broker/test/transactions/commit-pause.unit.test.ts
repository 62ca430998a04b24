import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { CommitPause } from '../../src/transactions/commit-pause.ts'

function scene() {
  const world = new World(1)
  const coordinator = { isCommitting: false }
  const commits = new CommitPause(world.machine('broker').start().clock, () => coordinator.isCommitting)
  return { world, coordinator, commits }
}

test('a pause fails if a commit stays in flight, and succeeds once the commit has ended', async () => {
  const { world, coordinator, commits } = scene()
  coordinator.isCommitting = true
  const first = commits.pause(1, 100)
  await world.pass(200)
  assert.equal(await first, false)
  const second = commits.pause(2, 100)
  coordinator.isCommitting = false
  await world.pass(50)
  assert.equal(await second, true)
})

test('a pause ends by itself after five seconds, whatever timeout the backup has asked for', async () => {
  const { world, commits } = scene()
  await commits.pause(1, 3_600_000)
  await world.pass(5_100)
  assert.equal(commits.ended, null)
  assert.equal(commits.resume(1), false)
})

test('a backup can neither replace nor end the pause of another backup', async () => {
  const { commits } = scene()
  await commits.pause(1, 100)
  assert.equal(await commits.pause(2, 100), false)
  assert.equal(commits.resume(2), false)
  assert.equal(commits.resume(1), true)
})

test('commits that wait for a pause continue when it ends', async () => {
  const { commits } = scene()
  await commits.pause(1, 1_000)
  const { ended } = commits
  const state = () => Promise.race([ended, 'waiting'])
  assert.equal(await state(), 'waiting')
  commits.resume(1)
  assert.notEqual(await state(), 'waiting')
})
