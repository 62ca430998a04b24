import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ConfigError, explainDiskError, lockDirectory } from '../src/index.ts'
import { nodeDisk } from '../src/node/index.ts'

function setting(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-directory-'))
  t.after(() => rmSync(folder, { recursive: true }))
  return { key: 'dataDir', path: join(folder, 'data'), where: 'zoo.cfg:3' }
}

/**
 * Starts another process that tries to lock the directory, and returns its output. The end of the test kills
 * it.
 */
async function otherProcess(t: TestContext, path: string): Promise<{ child: ChildProcess; says: string }> {
  const program = `
    import { lockDirectory } from '@vivarium/platform'
    import { nodeDisk } from '@vivarium/platform/node'
    const directory = { key: 'dataDir', path: ${JSON.stringify(path)}, where: 'zoo.cfg:3' }
    await lockDirectory(nodeDisk, directory).then(() => console.log('locked'), e => console.log(e.message))
    setInterval(() => {}, 1000)`
  const args = ['--input-type=module', '--eval', program]
  const child = spawn(process.execPath, args, {
    cwd: import.meta.dirname,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  t.after(() => child.kill('SIGKILL'))
  const [says] = await once(child.stdout!, 'data')
  return { child, says: String(says) }
}

test('a directory that another process has locked is rejected until that process is killed', async t => {
  const directory = setting(t)
  const { child: other, says } = await otherProcess(t, directory.path)
  assert.equal(says, 'locked\n')
  const who = existsSync('/proc/locks') ? `pid ${other.pid}` : 'pid unknown'
  await assert.rejects(lockDirectory(nodeDisk, directory), {
    name: 'ConfigError',
    message: `zoo.cfg:3: dataDir=${directory.path} is in use by another server (${who}). Fix: stop that server, or give this one its own directory`,
  })
  other.kill('SIGKILL')
  await once(other, 'exit')
  const lock = await lockDirectory(nodeDisk, directory)
  lock.release()
})

test('two servers in one process exclude each other, and the rejected one leaves the lock as it is', async t => {
  const directory = setting(t)
  const first = await lockDirectory(nodeDisk, directory)
  for (let attempt = 0; attempt < 2; attempt++)
    await assert.rejects(lockDirectory(nodeDisk, directory), /is in use by another server/)
  const { says } = await otherProcess(t, directory.path)
  assert.match(says, /is in use by another server/)
  first.release()
  const next = await lockDirectory(nodeDisk, directory)
  next.release()
  assert.deepEqual(readdirSync(directory.path), ['.lock'])
})

test('a file in the place of a directory is named with its setting', async t => {
  const directory = setting(t)
  writeFileSync(directory.path, '')
  await assert.rejects(lockDirectory(nodeDisk, directory), {
    message: `zoo.cfg:3: dataDir=${directory.path} is a file, or is inside a path that is a file. Fix: name a directory`,
  })
  const below = { ...directory, path: join(directory.path, 'below') }
  await assert.rejects(lockDirectory(nodeDisk, below), /below is a file, or is inside a path that is a file/)
})

test('a full disk is named with the setting of the directory that was written to', () => {
  const settings = [
    { key: 'dataDir', path: '/data', where: 'zoo.cfg:3' },
    { key: 'dataLogDir', path: '/logs', where: 'zoo.cfg:4' },
  ]
  const full = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC', path: '/logs/version-2/log.1' })
  const explained = explainDiskError(full, settings)
  assert.ok(explained instanceof ConfigError)
  assert.match(explained.message, /^zoo\.cfg:4: dataLogDir=\/logs has no space left on its disk\. Fix: free /)
  assert.equal(explained.cause, full)
  const elsewhere = Object.assign(new Error('EACCES'), { code: 'EACCES', syscall: 'listen' })
  assert.equal(explainDiskError(elsewhere, settings), elsewhere)
  // Errors of a ZooKeeper client have a path, too, but not always.
  const ofClient = Object.assign(new Error('the session has expired'), { path: null })
  assert.equal(explainDiskError(ofClient, settings), ofClient)
})
