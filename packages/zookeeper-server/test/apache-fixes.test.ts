// Requests against which Apache ZooKeeper has hardened its servers since 3.9.3.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import {
  createRequest,
  deleteContainerRequest,
  encode,
  errorCode,
  getDataRequest,
  opCode,
  openAcl,
  setAclRequest,
  setDataRequest,
} from '@vivarium/zookeeper-protocol'
import { startServer } from '../../test-support/src/embedded-server.ts'
import { WireClient } from '../../test-support/src/wire-client.ts'

const ownerOnly = [{ perms: 31, id: { scheme: 'auth', id: '' } }]
const reads = (count: number, type: number = opCode.getData) =>
  Array.from({ length: count }, () => ({ type, body: encode(getDataRequest, { path: '/n', watch: false }) }))

test('a client that sends deleteContainer is disconnected, and deletes nothing', async () => {
  await using zookeeper = await startServer()
  await using owner = await WireClient.connect(zookeeper.port)
  await using stranger = await WireClient.connect(zookeeper.port)
  await owner.authenticate('digest', 'u:p')
  for (const path of ['/safe', '/safe/leaf'])
    await owner.call(opCode.create, encode(createRequest, { path, data: null, acl: ownerOnly, flags: 0 }))
  const body = encode(deleteContainerRequest, { path: '/safe/leaf' })
  assert.equal(
    (await stranger.multi([{ type: opCode.deleteContainer, body }])).err,
    errorCode.MARSHALLINGERROR,
  )
  stranger.socket.cork()
  stranger.send(opCode.deleteContainer, body)
  stranger.send(
    opCode.create,
    encode(createRequest, { path: '/late', data: null, acl: [...openAcl], flags: 0 }),
  )
  stranger.socket.uncork()
  assert.equal(await stranger.nextReply(), null)
  assert.equal(await owner.delete('/safe/leaf'), 0)
  assert.equal((await owner.exists('/late')).err, errorCode.NONODE)
})

test('a new ACL applies to the next write, even before it is committed', async () => {
  await using zookeeper = await startServer()
  await using client = await WireClient.connect(zookeeper.port)
  await client.create('/n')
  const write = encode(setDataRequest, { path: '/n', data: null, version: -1 })
  const acl = [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }]
  client.socket.cork()
  client.send(opCode.setData, write)
  client.send(opCode.setACL, encode(setAclRequest, { path: '/n', acl, version: -1 }))
  client.send(opCode.setData, write)
  client.socket.uncork()
  for (const err of [0, 0, errorCode.NOAUTH]) assert.equal((await client.nextReply())?.err, err)
})

test('a multiRead beyond the configured limits is refused, and the client falls back to separate reads', async () => {
  const config = { 'multiRead.maxOps': 3, 'multiRead.maxResponseBytes': 10 }
  await using zookeeper = await startServer({ config })
  await using client = await WireClient.connect(zookeeper.port)
  const errorOf = async (count: number, type?: number) =>
    (await client.multi(reads(count, type), opCode.multiRead)).err
  await client.create('/n')
  assert.deepEqual([await errorOf(3), await errorOf(4)], [0, errorCode.BADARGUMENTS])
  await client.set('/n', '12345')
  await client.create('/n/c')
  for (const type of [opCode.getData, opCode.getChildren])
    assert.deepEqual([await errorOf(2, type), await errorOf(3, type)], [0, errorCode.BADARGUMENTS])
  await using zk = new ZooKeeper({ connect: `127.0.0.1:${zookeeper.port}` })
  assert.equal(await zk.readAtomically(['/a', '/b', '/c', '/d']), null)
})

test('without limits, a multiRead that Apache would refuse is answered', async () => {
  await using zookeeper = await startServer()
  await using client = await WireClient.connect(zookeeper.port)
  assert.equal((await client.multi(reads(1001), opCode.multiRead)).results.length, 1001)
  assert.doesNotMatch(zookeeper.lines.join(''), /WARN.*multiRead/)
})

test('the log holds neither lines that a client has forged, nor the passwords of the settings', async () => {
  const config = {
    ensembleAuthName: 'main',
    'metricsProvider.ssl.keyStore.password': 'hush',
    'new.password': 'hush',
  }
  await using zookeeper = await startServer({ config })
  await using named = await WireClient.connect(zookeeper.port)
  await using schemed = await WireClient.connect(zookeeper.port)
  await assert.rejects(named.authenticate('ensemble', 'other\nforged'))
  assert.equal(await schemed.authenticate('other\nforged', ''), errorCode.AUTHFAILED)
  assert.equal(zookeeper.lines.filter(line => line.includes('forged')).length, 2)
  assert.doesNotMatch(zookeeper.lines.join(''), /^forged|hush/m)
})
