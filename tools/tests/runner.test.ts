import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { temporaryFolder } from '../../packages/test-support/src/embedded-server.ts'
import { Report } from './report.ts'
import { testFilesIn } from './tiers.ts'

const passing = {
  'a.unit.test.ts': "test('tea', () => {}); test('coffee', { skip: 'no beans' }, () => {})",
  'b.unit.test.ts': "test('juice', () => {})",
  'c.test.ts': "test('green tea', () => {})",
  'd.test.ts': "test('water', () => {})",
}

/** Runs `npm test` on a folder with these files. */
async function npmTest(files: Record<string, string>, flags: string[] = [], more: NodeJS.ProcessEnv = {}) {
  await using folder = await temporaryFolder()
  writeFileSync(join(folder.path, 'package.json'), '{ "type": "module" }')
  for (const [name, code] of Object.entries(files))
    writeFileSync(join(folder.path, name), `import { test } from 'node:test'\n${code}`)
  // With this variable, Node would take the run for a part of the present one.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, ...more }
  const args = ['tools/test.ts', ...flags, folder.path]
  return await new Promise<{ code: unknown; output: string; totals: string }>(resolve =>
    execFile(process.execPath, args, { env }, (error, output) =>
      resolve({ code: error?.code ?? 0, output, totals: output.trimEnd().split('\n').at(-1)! }),
    ),
  )
}

test('each file is reported when it ends, and the last line has the totals of all tiers', async () => {
  const { code, output, totals } = await npmTest(passing)
  assert.deepEqual(output.match(/^✔ +\d+ %/gm), ['✔  25 %', '✔  50 %', '✔  75 %', '✔ 100 %'])
  assert.deepEqual([code, totals], [0, '4 passed, 0 failed, 1 skipped'])
})

test('--except leaves out a folder, but not a file whose name begins alike', async () => {
  await using folder = await temporaryFolder()
  mkdirSync(join(folder.path, 'tea'))
  for (const name of ['tea/green.test.ts', 'teapot.test.ts'])
    writeFileSync(join(folder.path, name), `require('node:test').test('${name}', () => {})`)
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined }
  const args = ['tools/test.ts', folder.path, '--except', join(folder.path, 'tea')]
  const { stdout } = spawnSync(process.execPath, args, { env, encoding: 'utf8' })
  assert.deepEqual(stdout.match(/tea\S*\.test\.ts/g), ['teapot.test.ts'])
})

test('a bug fails the run, although a child process has recovered from it', async () => {
  const bugs = import.meta.resolve('../../packages/platform/src/base/bugs.ts')
  const { code, output } = await npmTest({
    'server.ts': `import { reportIfBug } from ${JSON.stringify(bugs)}; try { null.kettle } catch (error) { reportIfBug(error) }`,
    'a.test.ts': `import { execFileSync } from 'node:child_process'
      test('tea', () => execFileSync(process.execPath, [import.meta.dirname + '/server.ts'], { stdio: 'ignore' }))`,
  })
  assert.match(output, /server\.ts has hit a bug: TypeError: .*kettle/)
  assert.equal(code, 1)
})

test('a failed test, a file that cannot be loaded and a unit test that ends its process all count as failures', async () => {
  const { code, output, totals } = await npmTest({
    'a.unit.test.ts': "test('exits', () => process.exit(0))",
    'b.test.ts': "throw new Error('no kettle')",
    'c.test.ts': "test('spills', () => { throw new Error('too hot') })",
    'd.test.ts': passing['d.test.ts'],
  })
  for (const cause of [/before its last test/, /no kettle/, /c\.test\.ts:2: spills\nError: too hot/])
    assert.match(output, cause)
  assert.deepEqual([code, totals], [1, '1 passed, 3 failed, 0 skipped'])
})

test('the report can name the test files that have not finished', () => {
  const report = new Report([...'abcdef'])
  const unfinishedAfter = (...files: string[]) => {
    for (const file of files) report.add({ type: 'file', file, ms: 1, isPassed: true })
    return report.unfinished()
  }
  assert.equal(unfinishedAfter('a'), 'Still waiting for b, c, d, e and 1 more\n')
  assert.equal(unfinishedAfter('c', 'd', 'e', 'f'), 'Still waiting for b\n')
  assert.match(unfinishedAfter('b'), /a test process has not exited/)
})

test('unknown flags are passed to Node, and a filter that matches no test is an error', async () => {
  const some = await npmTest(passing, ['--test-name-pattern', 'tea'])
  assert.deepEqual([some.code, some.totals], [0, '2 passed, 0 failed, 0 skipped'])
  const none = await npmTest(passing, ['--test-name-pattern=beer'])
  assert.equal(none.code, 1)
  assert.match(none.output, /No test matches/)
  assert.match((await npmTest(passing, ['--experimental-test-coverage'])).output, /start of coverage report/)
})

test('tests see the user’s time zone, but not the user’s settings for our programs', async () => {
  const shown = 'console.log([process.env.TZ, process.env.KAFKA_OPTS, process.env.VIVARIUM_CLUSTER].join())'
  const env = { TZ: 'Asia/Shanghai', KAFKA_OPTS: '-Xmx1g', VIVARIUM_CLUSTER: 'production' }
  assert.match((await npmTest({ 'a.test.ts': shown }, [], env)).output, /^Asia\/Shanghai,,$/m)
})

test('installed-package tests and interop tests are excluded, even if the repository’s path contains brackets', async t => {
  await using folder = await temporaryFolder()
  const clone = join(folder.path, '[work]')
  for (const file of ['own.test.ts', 'interop/a.test.ts', 'node_modules/b/b.test.ts']) {
    mkdirSync(dirname(join(clone, 'tools', file)), { recursive: true })
    writeFileSync(join(clone, 'tools', file), '')
  }
  const before = process.cwd()
  t.after(() => process.chdir(before))
  process.chdir(clone)
  assert.deepEqual(testFilesIn('tools'), [join('tools', 'own.test.ts')])
})

test('a script of CI gets its arguments unchanged, and fails if it is killed', {
  skip: process.platform === 'win32' && 'needs a POSIX shell',
}, async () => {
  await using folder = await temporaryFolder()
  const scripts = { print: "printf '[%s]'", killed: 'kill -KILL $$' }
  writeFileSync(join(folder.path, 'package.json'), JSON.stringify({ scripts }))
  const run = (...args: string[]) =>
    spawnSync(join(process.cwd(), '.ci/script'), args, { cwd: folder.path, encoding: 'utf8' })
  assert.equal(run('print', '--part', 'a $b').stdout, '[--part][a $b]')
  assert.equal(run('killed').signal, 'SIGKILL')
})
