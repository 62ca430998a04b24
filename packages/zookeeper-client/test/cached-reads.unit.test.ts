import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SnapshotReader } from '../src/recipes/snapshot-reader.ts'
import { TreeMirror } from '../src/recipes/tree-mirror.ts'
import { SimulatedClients } from './simulated-clients.ts'

const ignoreChange = () => {}

test('a znode whose read has failed is read again for the next snapshot', t =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    await zk.create('/user', 'ann')
    const reader = new SnapshotReader(zk, ['/user'])
    t.mock.method(zk, 'getData', () => Promise.reject(new Error('no reply')), { times: 1 })
    await assert.rejects(reader.read(ignoreChange), /no reply/)
    assert.equal(`${(await reader.read(ignoreChange)).get('/user')?.data}`, 'ann')
  }))

test('the snapshot after a multiRead is not older than that multiRead', t =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    await zk.create('/user')
    const getData = zk.getData.bind(zk)
    const readAndOverwrite: typeof getData = async (path, options) => {
      const znode = await getData(path, options)
      await zk.setData(path, 'newer')
      return znode
    }
    t.mock.method(zk, 'getData', readAndOverwrite, { times: 2 })
    const reader = new SnapshotReader(zk, ['/user'])
    const readVersion = async () => (await reader.read(ignoreChange)).get('/user')?.stat.version
    assert.deepEqual([await readVersion(), await readVersion()], [2, 2])
  }))

test('the copy of a tree applies replies in the order of their requests', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const paths = ['/routes/us', '/routes/eu']
    for (const path of paths) await zk.createRecursive(path)
    const mirror = new TreeMirror(zk, '/routes', 1)
    await mirror.read(ignoreChange)
    for (const path of paths) await zk.setData(path, 'new')
    assert.deepEqual(
      (await mirror.read(ignoreChange)).map(({ path }) => path),
      paths,
    )
  }))

test('the copy of a tree has no children of a znode that has become unreadable', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    for (const name of ['changed', 'unchanged']) await zk.createRecursive(`/routes/eu/${name}`)
    const mirror = new TreeMirror(zk, '/routes', 2)
    await mirror.read(ignoreChange)
    for (const path of ['/routes/eu', '/routes/eu/changed']) await zk.setData(path, 'new')
    await zk.setAcl('/routes/eu', [{ perms: 0, id: { scheme: 'world', id: 'anyone' } }])
    await mirror.read(ignoreChange)
    assert.deepEqual(
      Array.from(mirror.entries(), ([path]) => path),
      ['/routes'],
    )
  }))
