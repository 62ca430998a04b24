import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { temporaryFolder } from '../../packages/test-support/src/embedded-server.ts'
import { flagsForFailingSeeds } from '../simulation/planting-flags.ts'
import { type Row, rowsIn, tableOf } from './table.ts'

const skip = process.platform === 'win32' && 'the checks are shell scripts'

/** Makes a repository of two commits, whose parts do what `script` says. */
function project(folder: string, script = '[ "$2" != broken ]', parts = ['recent', 'old', 'new', 'broken']) {
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=A', '-c', 'user.email=a@example.org', ...args], { cwd: folder })
  const commit = () => {
    git('add', '.')
    git('commit', '--quiet', '--allow-empty', '--no-gpg-sign', '--no-verify', '--message=change')
    return `${git('rev-parse', '--short=8', 'HEAD')}`.trim()
  }
  const table = join(folder, '.ci/parts.md')
  mkdirSync(join(folder, '.ci'))
  const listing = `if [ "$1" = --parts ]; then printf '%s\\n' ${parts.join(' ')}; exit; fi`
  writeFileSync(join(folder, '.ci/run'), `#!/bin/sh\n${listing}\n${script}\n`, { mode: 0o755 })
  git('init', '--quiet')
  const [first, second, head] = [commit(), commit(), commit()]
  const counts = { skipped: 0, freshSeeds: null, failedSeed: null }
  const earlier: Row[] = [
    { part: 'recent', commit: second!, result: 'passed', minutes: 1, ...counts },
    { part: 'old', commit: first!, result: 'passed', minutes: 500, ...counts },
    { part: 'broken', commit: head!, result: 'failed', minutes: 1, ...counts },
  ]
  writeFileSync(table, tableOf(earlier))
  const node = (...args: string[]) => {
    const options = { cwd: folder, encoding: 'utf8' } as const
    const { status, stdout, stderr } = spawnSync(process.execPath, args, options)
    return { status, lines: stdout.trim().split('\n'), stderr }
  }
  return {
    head,
    earlier,
    rows: () => rowsIn(readFileSync(table, 'utf8'), parts),
    run: (...args: string[]) => node(resolve('tools/parts/run.ts'), ...args),
    search: (flags: string[], ...args: string[]) =>
      node(...flags, resolve('tools/simulate.ts'), 'recipes', '--save', '--jobs', '1', ...args),
  }
}

test('the parts that have gone longest without a run come first, and a part that has passed is not repeated', {
  skip,
}, async () => {
  await using folder = await temporaryFolder()
  const { run, rows, head } = project(folder.path)
  const { status, lines } = run()
  assert.deepEqual([status, lines], [1, ['new: passed', 'old: passed', 'recent: passed', 'broken: failed']])
  assert.deepEqual(new Set(rows().map(({ commit }) => commit)), new Set([head]))
  assert.deepEqual(run().lines, ['broken: failed'])
  assert.deepEqual(run('old').lines, ['old: passed'])
})

test('a part that would take too long is left out, and shorter ones still run', { skip }, async () => {
  await using folder = await temporaryFolder()
  const { run, rows, earlier } = project(folder.path)
  assert.deepEqual(run('--minutes', '100').lines.slice(1, 3), [
    'old: left out, because too little time remains',
    'recent: passed',
  ])
  assert.deepEqual(rows()[1], earlier[1])
})

test('an interruption keeps the results so far, and the row of the interrupted part', { skip }, async () => {
  await using folder = await temporaryFolder()
  const { run, rows, earlier } = project(folder.path, '[ "$2" != old ] || kill $$')
  assert.match(run().stderr, /old was interrupted by SIGTERM/)
  assert.deepEqual([rows().slice(0, 2), rows()[2]!.result], [earlier.slice(0, 2), 'passed'])
})

test('parts that can share the machine run side by side, and the others run alone', { skip }, async () => {
  await using folder = await temporaryFolder()
  // Each of the two sharing parts ends only after the other has started.
  const script = `touch ".git/$2.started"
    until [ -e .git/interop-watch.started ] && [ -e .git/interop-clients.started ]; do sleep 0.05; done
    if [ "$2" = fuzz ]; then ls .git/interop-watch.ended .git/interop-clients.ended || exit; fi
    echo done; touch ".git/$2.ended"`
  const { run, rows } = project(folder.path, script, ['interop-watch', 'fuzz', 'interop-clients'])
  const { status, lines } = run()
  assert.deepEqual([status, rows().map(({ result }) => result)], [0, ['passed', 'passed', 'passed']])
  assert.ok(lines.includes('interop-watch | done'))
})

test('a row counts the tests that all steps of its part have skipped', { skip }, async () => {
  await using folder = await temporaryFolder()
  const { run, rows } = project(folder.path, 'echo "5 passed, 0 failed, 2 skipped"; echo "ℹ skipped 1"')
  run('recent')
  assert.equal(rows()[0]!.skipped, 3)
})

test('searches add up their fresh seeds, until a failure restarts the count', { skip }, async () => {
  await using folder = await temporaryFolder()
  const { run, search, rows, head } = project(folder.path, '', ['sim-recipes'])
  for (const count of ['2', '1']) search([], '--seeds', count)
  run('sim-recipes')
  // A fresh seed may find a real bug, which must not fail this test.
  if (rows()[0]!.failedSeed === null) assert.equal(rows()[0]!.freshSeeds, 3)
  assert.equal(search(flagsForFailingSeeds, '--seeds', '1').status, 1)
  assert.equal(rows()[0]!.freshSeeds, 0)
  assert.match(rows()[0]!.failedSeed!, new RegExp(`^\\d+ on ${head}$`))
  assert.match(search([], '--from', '1').stderr, /cannot be combined with --from/)
})

test('uncommitted changes are refused, because no commit would describe the run', { skip }, async () => {
  await using folder = await temporaryFolder()
  const { run } = project(folder.path)
  writeFileSync(join(folder.path, 'fix.ts'), '')
  assert.match(run().stderr, /commit your changes first/)
})

test('the table of this project has a row for each part', { skip }, () => {
  const names = execFileSync(resolve('.ci/run'), ['--parts'], { encoding: 'utf8' }).trim().split('\n')
  const table = readFileSync('.ci/parts.md', 'utf8')
  const rows = (text: string) => text.split('\n').sort()
  assert.deepEqual(rows(table), rows(tableOf(rowsIn(table, names))))
})
