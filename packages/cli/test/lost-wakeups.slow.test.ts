import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { temporaryFolder } from '../../test-support/src/embedded-server.ts'

const hasGccForGlibc = /linux(-gnu)?\n/.test(String(spawnSync('gcc', ['-dumpmachine']).stdout))
const singleNode = `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
`

test('a command finishes even if the signal that wakes a thread for a file operation is lost', {
  skip: !hasGccForGlibc && 'needs gcc and glibc',
}, async () => {
  await using folder = await temporaryFolder()
  const cwd = folder.path
  const source = join(import.meta.dirname, 'fixtures', 'lose-wakeup.c')
  execFileSync('gcc', ['-shared', '-fPIC', '-pthread', '-o', 'lose-wakeup.so', source, '-ldl'], { cwd })
  const trigger = join(cwd, 'lose-next-wakeup')
  writeFileSync(trigger, '')
  // Only a sleeping thread can lose a wake-up. With many directories, the thread has many chances to sleep.
  const logDirs = Array.from({ length: 20 }, (_, index) => `logs${index}`)
  writeFileSync(join(cwd, 'server.properties'), `${singleNode}log.dirs=${logDirs}\n`)

  // Omit the test runner's Node flags, because they would install the workaround that this test checks.
  const vivarium = ['--conditions=source', join(import.meta.dirname, '..', 'src', 'main.ts')]
  const args = [
    ...vivarium,
    'kafka-storage',
    'format',
    '--cluster-id',
    'test',
    '--config',
    'server.properties',
  ]
  // Use one thread, because a second thread could find the queued operation by chance.
  const env = {
    ...process.env,
    UV_THREADPOOL_SIZE: '1',
    LD_PRELOAD: './lose-wakeup.so',
    LOSE_WAKEUP_FILE: trigger,
  }
  const output = execFileSync(process.execPath, args, { cwd, env, encoding: 'utf8', timeout: 120_000 })

  assert.ok(!existsSync(trigger), 'the preloaded library has not dropped a wake-up')
  assert.equal(output.match(/^Formatting /gm)?.length, logDirs.length)
})
