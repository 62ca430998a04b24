// Interrupts a real process of `vivarium produce` that has read half a line.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { startCluster } from '@vivarium/testing'
import { until } from '../../../test-support/src/until.ts'

const program = join(import.meta.dirname, '..', '..', 'src', 'bin.ts')
const skip = process.platform === 'win32' && 'needs signals'

for (const [name, signal, endsPipe] of [
  ['Ctrl-C alone', 'SIGINT', false],
  ['Ctrl-C in a pipeline', 'SIGINT', true],
  ['SIGTERM', 'SIGTERM', false],
] as const)
  test(`${name} writes no partial line, and fails with a count`, {
    skip,
  }, async t => {
    await using servers = await startCluster()
    await servers.createTopic('drinks')
    const argv = ['produce', 'drinks', '--raw', '--bootstrap-server', servers.bootstrapServers.join()]
    const child = spawn(process.execPath, [program, ...argv])
    t.after(() => child.kill('SIGKILL'))
    const ended = Promise.all([text(child.stderr), once(child, 'exit')])
    // The input stops in the middle of a character.
    child.stdin.write(Buffer.from('tea\ncafé').subarray(0, endsPipe ? -2 : -1))
    await until(async () => (await servers.consume('drinks')).length === 1)
    child.kill(signal)
    if (endsPipe) child.stdin.end()
    const [stderr, [exitCode]] = await ended
    assert.equal(stderr, 'Interrupted after line 1 of the input.\nRecords written so far: 1.\n')
    assert.equal(exitCode, 1)
    assert.equal((await servers.consume('drinks')).length, 1)
  })
