import assert from 'node:assert/strict'
import { chmod, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { nodeDisk } from '../src/node/disk.ts'

const skip = process.platform === 'win32'
const modeOf = async (path: string) => ((await stat(path)).mode & 0o777).toString(8)

test('new files and directories are closed to other users, and open to the group', { skip }, async t => {
  const umask = process.umask(0o022)
  t.after(() => process.umask(umask))
  await using folder = await temporaryFolder()
  for (const [name, disk] of Object.entries({ plain: nodeDisk, isolated: nodeDisk.isolated!(60_000) })) {
    const at = (...names: string[]) => join(folder.path, name, ...names)
    await disk.makeDirectory(at('orders-0'))
    await (await disk.open(at('log'), 'create')).close()
    assert.deepEqual(await Promise.all([at(), at('orders-0'), at('log')].map(modeOf)), ['750', '750', '640'])
  }
  const [replaced, secret] = [join(folder.path, 'replaced'), join(folder.path, 'secret')]
  await nodeDisk.replaceFile(replaced, 'a')
  await nodeDisk.replaceFile(secret, 'a', { isSecret: true })
  assert.deepEqual(await Promise.all([replaced, secret].map(modeOf)), ['640', '600'])
})

test('modes that an operator has set stay', { skip }, async () => {
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zoo.cfg')
  await nodeDisk.replaceFile(path, 'a')
  for (const mode of ['600', '664']) {
    await chmod(path, mode)
    await nodeDisk.replaceFile(path, 'b')
    assert.equal(await modeOf(path), mode)
  }
  await chmod(folder.path, '755')
  await nodeDisk.makeDirectory(folder.path)
  assert.equal(await modeOf(folder.path), '755')
})
