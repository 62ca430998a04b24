import assert from 'node:assert/strict'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { runCommand } from '../run-command.ts'

test('init writes the missing configuration files, and keeps those that the user has', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'vivarium-init-'))
  writeFileSync(join(folder.path, 'zoo.cfg'), 'clientPort=1')

  const { exitCode, stdout } = await runCommand('init', [folder.path])

  assert.equal(exitCode, 0)
  assert.match(stdout, /^Kept .*zoo\.cfg.*\nWrote .*server\.properties\.\nWrote .*alerts\.json\.\n$/)
  assert.equal(readFileSync(join(folder.path, 'zoo.cfg'), 'utf8'), 'clientPort=1')
  assert.match(readFileSync(join(folder.path, 'server.properties'), 'utf8'), /^zookeeper\.connect=/m)
})

test('init names a directory that cannot be written', async () => {
  const { exitCode, stderr } = await runCommand('init', [import.meta.filename])
  assert.equal(exitCode, 1)
  assert.match(stderr, /cannot be written to .*init\.test\.ts.* Fix: choose another directory/)
})
