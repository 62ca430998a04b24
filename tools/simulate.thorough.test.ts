import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { flagsForFailingSeeds } from './simulation/planting-flags.ts'

function simulate(...args: readonly string[]) {
  const { stdout, stderr, status } = spawnSync(process.execPath, ['tools/simulate.ts', ...args], {
    encoding: 'utf8',
  })
  return { stdout, stderr, status }
}

test('the simulation finds bugs that are planted in the Kafka client', () => {
  const { stdout, status } = simulate('clients', '--planted', 'offsets at intervals', '--jobs', '1')
  assert.match(stdout, /^seed \d+ +never commits offsets at intervals\n1 of 1 found\n$/)
  assert.equal(status, 0)
})

test('a planted bug does not count as found by a seed that fails without it', () => {
  const command = [...flagsForFailingSeeds, 'tools/simulate.ts', 'recipes']
  const { stdout, status } = spawnSync(
    process.execPath,
    [...command, '--planted', 'without a version', '--jobs', '1'],
    { encoding: 'utf8' },
  )
  assert.match(stdout, /^seed \d+ fails without a bug: .*\n0 of 1 found\n$/)
  assert.equal(status, 1)
})

test('a simulation stops at its time limit, and reports how many seeds it has run', () => {
  const { stdout, stderr, status } = simulate('--seconds', '1', '--from', '1', '--jobs', '1')
  assert.equal(stdout, '')
  // On a slow machine, progress lines precede the total: one every ten seconds.
  assert.match(
    stderr,
    /^Seeds from 1, 1 at a time …\n(\d+ seeds, .*\n)*[1-9]\d* seeds, .* 0 failures, \d+ s\n$/,
  )
  assert.equal(status, 0)
})

test('a search for planted bugs cannot succeed without running a seed', () => {
  const { stderr, status } = simulate('--planted', '--jobs', '0')
  assert.match(stderr, /at least 1/)
  assert.equal(status, 1)
})
