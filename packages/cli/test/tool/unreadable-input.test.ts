// Runs real processes, because Node itself hides a directory on standard input behind an empty stream.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { open } from 'node:fs/promises'
import { devNull } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { startCluster } from '@vivarium/testing'

const program = join(import.meta.dirname, '..', '..', 'src', 'bin.ts')
const skip = process.platform === 'win32' && 'cannot redirect a directory'

async function runWith([path, flags]: readonly [string, string], argv: readonly string[]) {
  await using input = await open(path, flags)
  const child = spawn(process.execPath, [program, ...argv], {
    stdio: [input.fd, 'ignore', 'pipe'],
  })
  const [stderr, [exitCode]] = await Promise.all([text(child.stderr!), once(child, 'exit')])
  return { stderr, exitCode }
}

test('a command fails if its standard input cannot be read, but not if it is empty', { skip }, async () => {
  await using servers = await startCluster({ schemaRegistry: true })
  await servers.createTopic('drinks')
  const produce = ['produce', 'drinks', '--raw', '--bootstrap-server', servers.bootstrapServers.join()]
  const register = ['schemas', 'register', 'drinks-value', '-', '--schema-registry', servers.schemaRegistry]
  const directory = [import.meta.dirname, 'r'] as const
  for (const [input, argv, code] of [
    [directory, produce, 'EISDIR'],
    [directory, register, 'EISDIR'],
    [[devNull, 'w'], produce, 'EBADF'],
  ] as const) {
    const { stderr, exitCode } = await runWith(input, argv)
    assert.match(stderr, new RegExp(`^Standard input cannot be read: ${code}`))
    assert.equal(exitCode, 1)
  }
  assert.deepEqual(await runWith([devNull, 'r'], produce), { stderr: '', exitCode: 0 })
})
