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

const onlyLinux = { skip: process.platform !== 'linux' && 'needs the timeout command of Linux' }

/** Copies `.ci/run` into a folder in which every step succeeds at once, except that `.ci/script` runs `script`. */
function fakeClone(folder: string, script: string) {
  const succeeds = '#!/bin/sh\n'
  writeFiles(folder, {
    npm: succeeds,
    chromium: succeeds,
    strace: succeeds,
    'node_modules/.bin/node': succeeds,
    '.ci/as-newcomer': succeeds,
    '.ci/script': `#!/bin/sh\n${script}\n`,
  })
  const program = join(folder, '.ci/run')
  cpSync('.ci/run', program)
  return { program, env: { ...process.env, PATH: `${folder}:${process.env.PATH}` } }
}

test('Ctrl+C ends .ci/run with all its steps, including those in the background', onlyLinux, async () => {
  await using folder = await temporaryFolder()
  const { program, env } = fakeClone(
    folder.path,
    `[ $1 != check ] || exit 0\ntrap ': >"$1.ended"; exit 1' TERM\nsleep 120 &\n: >"$1.started"\nwait`,
  )
  const run = spawn(program, { env, detached: true, stdio: 'ignore' })
  const exited = once(run, 'exit')
  const allHave = (state: string) =>
    ['interop', 'sim', 'test'].every(step => existsSync(join(folder.path, `${step}.${state}`)))
  await until(() => allHave('started'))
  process.kill(-run.pid!, 'SIGINT')
  await until(() => allHave('ended'))
  assert.deepEqual(await exited, [null, 'SIGINT'])
})

test(
  '.ci/run stops at once if the static checks fail, but goes on after a failed test',
  onlyLinux,
  async () => {
    await using folder = await temporaryFolder()
    const runWithFailing = (step: string) => {
      const { program, env } = fakeClone(folder.path, `[ $1 != ${step} ]`)
      return spawnSync(program, { env, encoding: 'utf8' })
    }
    const stopped = runWithFailing('check')
    assert.match(stopped.stdout, /^FAILED .* \.ci\/script check\nIn all/m)
    assert.doesNotMatch(stopped.stdout, /npm test/)
    const continued = runWithFailing('test')
    assert.match(continued.stdout, /^FAILED .* test --tier slow.*^passed .* interop --core$/ms)
    assert.deepEqual([stopped.status, continued.status, runWithFailing('nothing').status], [1, 1, 0])
  },
)

test(
  'when its budget is used up, .ci/run names the step that hangs and those that it leaves out',
  onlyLinux,
  async () => {
    await using folder = await temporaryFolder()
    const { program, env } = fakeClone(folder.path, '[ $1 != mutate ] || exec sleep 300')
    const { status, stdout } = spawnSync(program, { env: { ...env, BUDGET_SECONDS: '15' }, encoding: 'utf8' })
    assert.match(stdout, /^TIMED OUT .* mutate invariants.*^NOT RUN .* interop --core$/ms)
    assert.match(stdout, /^✖ Error: \.ci\/script mutate .* was still running after \d+ s$/m)
    assert.equal(status, 1)
  },
)

test('a part has no budget', onlyLinux, async () => {
  await using folder = await temporaryFolder()
  const { program, env } = fakeClone(folder.path, '')
  assert.equal(spawnSync(program, ['--part', 'fuzz'], { env: { ...env, BUDGET_SECONDS: '0' } }).status, 0)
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
