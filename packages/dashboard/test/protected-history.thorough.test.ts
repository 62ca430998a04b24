import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { nodeDisk } from '@vivarium/platform/node'
import { openAcl, ZooKeeper } from '@vivarium/zookeeper-client'
import { startServer } from '../../test-support/src/embedded-server.ts'
import { ZnodeHistory } from '../src/server/znodes/znode-history.ts'

test('a version from before its znode was protected is neither shown nor restored', async () => {
  await using server = await startServer()
  const session = { connect: `127.0.0.1:${server.port}` }
  await using owner = new ZooKeeper(session)
  await owner.addAuth('digest', 'owner:secret')
  const acl = [{ perms: 31, id: { scheme: 'auth', id: '' } }]
  await owner.create('/app', '', { acl: openAcl })
  for (const path of ['/app/deleted', '/app/reused', '/app/open']) {
    await owner.create(path, 'first', { acl: openAcl })
    await owner.setData(path, 'second')
    if (path !== '/app/open') await owner.setAcl(path, acl)
    await owner.delete(path)
  }
  await owner.create('/app/reused', 'third', { acl: openAcl })
  const history = new ZnodeHistory(nodeDisk, { dataDir: join(server.folder, 'data') }, session)
  const valuesOf = async (path: string) => [
    ...new Set(JSON.stringify((await history.of(path)).changes).match(/first|second|third/g)),
  ]
  assert.deepEqual(await valuesOf('/app/deleted'), [])
  assert.deepEqual(await valuesOf('/app/reused'), ['third'])
  assert.deepEqual(await valuesOf('/app/open'), ['second', 'first'])

  const restore = async (path: string, changed = path) => {
    const { zxid: beforeZxid, ts } = (await history.of(changed)).changes.at(-2)!
    return history.restore({ path, beforeZxid, ts, isRecursive: path !== changed, isPreview: true })
  }
  for (const path of ['/app/deleted', '/app/reused'])
    await assert.rejects(restore(path), /may not read that version/)
  await assert.rejects(restore('/app', '/app/deleted'), /may not read that version of \/app\/deleted/)
  assert.equal((await restore('/app/open')).total, 1)
})
