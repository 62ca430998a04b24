import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'
import { temporaryFolder } from '../../packages/test-support/src/embedded-server.ts'
import { until } from '../../packages/test-support/src/until.ts'

function writeFiles(folder: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text, { mode: 0o755 })
  }
}

function runTool(path: string, args: readonly string[], cwd = '.') {
  // With this variable, Node would take a test run for a part of the present one.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined }
  return spawnSync(process.execPath, [resolve(path), ...args], {
    cwd,
    env,
    encoding: 'utf8',
  })
}

test('Ctrl+C ends .ci/run with all its steps, including those in the background', {
  skip: process.platform !== 'linux' && 'needs the timeout command of Linux',
}, async () => {
  await using folder = await temporaryFolder()
  const succeeds = '#!/bin/sh\n'
  writeFiles(folder.path, {
    npm: succeeds,
    chromium: succeeds,
    '.ci/as-newcomer': succeeds,
    '.ci/script': `#!/bin/sh\ntrap ': >"$1.ended"; exit 1' TERM\nsleep 120 &\n: >"$1.started"\nwait\n`,
  })
  cpSync('.ci/run', join(folder.path, '.ci/run'))
  const env = { ...process.env, PATH: `${folder.path}:${process.env.PATH}` }
  const run = spawn(join(folder.path, '.ci/run'), { env, detached: true, stdio: 'ignore' })
  const exited = once(run, 'exit')
  const allHave = (state: string) =>
    ['interop', 'sim', 'check'].every(step => existsSync(join(folder.path, `${step}.${state}`)))
  await until(() => allHave('started'))
  process.kill(-run.pid!, 'SIGINT')
  await until(() => allHave('ended'))
  assert.deepEqual(await exited, [null, 'SIGINT'])
})

test('a part fails if one of its scenarios skips all its tests', async () => {
  await using folder = await temporaryFolder()
  const skips = "import { test } from 'node:test'\ntest('coffee', { skip: 'no beans' }, () => {})\n"
  writeFiles(folder.path, {
    'package.json': '{ "type": "module" }',
    'tools/interop/parts/drinks/all-skipped.test.ts': skips,
    'tools/interop/parts/drinks/some-skipped.test.ts': `${skips}test('tea', () => {})`,
  })
  const { status, stdout } = runTool('tools/interop/run.ts', ['--part', 'drinks'], folder.path)
  assert.equal(status, 1)
  assert.match(stdout, /all-skipped\.test\.ts has run no test/)
  assert.match(stdout, /1 passed, 1 failed, 2 skipped/)
})

test('the nightly parts get the whole history, from which the upgrade scenarios take earlier releases', () => {
  const [checkout] = parse(readFileSync('.github/workflows/nightly.yml', 'utf8')).jobs.part.steps
  assert.equal(checkout.with['fetch-depth'], 0)
})

test('the mutation tool prints its usage for --help and for an unknown flag', () => {
  const help = runTool('tools/mutation/run.ts', ['--help'])
  assert.match(help.stdout, /^Usage: /)
  const unknown = runTool('tools/mutation/run.ts', ['--jobs', '1'])
  assert.match(unknown.stderr, /^Unknown option '--jobs'.*\nUsage: /)
  assert.deepEqual([help.status, unknown.status], [0, 2])
})
