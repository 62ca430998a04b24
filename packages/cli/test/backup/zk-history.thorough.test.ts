import assert from 'node:assert/strict'
import { copyFile, cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { historyInServers } from '@vivarium/backup/internal/znode-history'
import { nodeDisk } from '@vivarium/platform/node'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { until } from '../../../test-support/src/until.ts'
import { startCluster, type TestCluster } from '../../../testing/src/index.ts'
import { runCommand } from '../run-command.ts'

let servers: TestCluster
let zk: ZooKeeper
let folder: string

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'history-'))
  const serverSettings = {
    dataLogDir: join(folder, 'live'),
    dataDir: join(folder, 'live'),
    snapCount: 20,
    preAllocSize: 64,
    'snapshot.compression.method': 'snappy',
  }
  servers = await startCluster({ brokers: 0, serverSettings })
  zk = await ZooKeeper.connect(servers.zookeeperConnect)
})

after(async () => {
  await zk.close()
  await servers.stop()
  await rm(folder, { recursive: true })
})

const run = (line: string, directory = 'live') =>
  runCommand('zk', [...line.split(' '), '--data-dir', join(folder, directory)], '', { isShortName: true })

test('the history lists each successful change with its session and a diff, and omits failed writes', async () => {
  await using other = await ZooKeeper.connect(servers.zookeeperConnect)
  await zk.create('/motd', 'a\nb')
  await other.multi([{ op: 'setData', path: '/motd', data: 'a\nc' }])
  await assert.rejects(
    zk.multi([
      { op: 'setData', path: '/motd', data: 'never' },
      { op: 'delete', path: '/missing' },
    ]),
  )
  await other.create('/motd/lock', '\u001b[2J', { mode: 'ephemeral' })
  const session = BigInt.asUintN(64, other.sessionId).toString(16)
  await other.close()
  const { stdout } = await run('history /motd --recursive')
  assert.ok(stdout.includes(`session 0x${session}  change /motd\n     a\n    -b\n    +c\n`), stdout)
  assert.match(stdout, /delete \/motd\/lock\n.*Changes of \/motd: 4/s)
  assert.ok(!stdout.includes('\u001b'))
})

test('a restore lists the deleted parent that it brings back, with the data and ACL that it had', async () => {
  const acl = [{ perms: 15, id: { scheme: 'world', id: 'anyone' } }]
  await zk.create('/p', 'parent', { acl })
  await zk.create('/p/other')
  const { stat } = await zk.create('/p/a', 'child')
  await until(async () => (await zk.setData('/', '')).mtime > stat.mtime, 'the clock stands still')
  for (const path of ['/p/a', '/p/other', '/p']) await zk.delete(path)
  const at = new Date(Number(stat.mtime)).toISOString()
  const { stdout, stderr } = await run(`restore /p/a --at ${at} --zookeeper ${servers.zookeeperConnect}`)
  assert.match(stdout, /: 2\.\ncreate \/p\n.*create \/p\/a\n/s)
  assert.match(stderr, /\/p no longer exists, so it is restored too/)
  assert.deepEqual(await servers.znodes('/p'), { '/p': 'parent', '/p/a': 'child' })
  assert.deepEqual((await zk.getAcl('/p')).acl, acl)
})

test('of several servers, the history is read from one that has the newest changes', async () => {
  await zk.create('/versions', 'old')
  await cp(join(folder, 'live'), join(folder, 'stopped'), { recursive: true })
  await zk.setData('/versions', 'new')
  const query = {
    isWanted: (path: string) => path === '/versions',
    untilMs: Infinity,
    listsChanges: true,
    warn() {},
  }
  const changesIn = async (...names: string[]) =>
    (
      await historyInServers(
        nodeDisk,
        names.map(name => ({ dataDir: join(folder, name) })),
        query,
      )
    ).changes.length
  assert.deepEqual(
    [await changesIn('missing', 'stopped', 'live'), await changesIn('missing', 'stopped')],
    [2, 1],
  )
})

test('zk restore restores a subtree with its ACLs, and leaves ephemeral znodes unchanged', async () => {
  const acl = [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }]
  await zk.createRecursive('/app/a/b', 'deep')
  await zk.create('/app/fixed', 'x', { acl })
  const { stat } = await zk.create('/app/old-lock', '', { mode: 'ephemeral' })
  await until(async () => (await zk.setData('/', '')).mtime > stat.mtime, 'the clock stands still')
  for (const path of ['/app/a/b', '/app/a', '/app/fixed', '/app/old-lock']) await zk.delete(path)
  for (const path of ['/app/new/child', '/app/locks']) await zk.createRecursive(path)
  await zk.create('/app/locks/1', '', { mode: 'ephemeral' })
  await zk.setData('/app', 'wrong')
  const restore = (at: string, mode: string) =>
    run(`restore /app --at ${at} --zookeeper ${servers.zookeeperConnect} ${mode}`)
  const at = new Date(Number(stat.mtime)).toISOString()
  const mistaken = await servers.znodes('/app')
  assert.match((await restore(at, '--dry-run')).stdout, /: 6\.\nchange \/app\n {4}-wrong.*dry run/s)
  assert.match((await restore('2001-01-01', '--execute')).stderr, /reaches back only to/)
  assert.deepEqual(await servers.znodes('/app'), mistaken)
  assert.match((await restore(at, '--execute')).stderr, /\/app\/locks is left as it is/)
  assert.deepEqual(await servers.znodes('/app'), {
    '/app': '',
    '/app/a': '',
    '/app/a/b': 'deep',
    '/app/fixed': 'x',
    '/app/locks': '',
    '/app/locks/1': '',
  })
  assert.deepEqual((await zk.getAcl('/app/fixed')).acl, acl)
})

/** Returns a time of the server that is after all earlier writes, and before all later writes. */
async function moment(): Promise<string> {
  const { mtime } = await zk.setData('/', '')
  let now = mtime
  for (const _ of [1, 2]) {
    const earlier = now
    while (now === earlier) now = (await zk.setData('/', '')).mtime
  }
  return new Date(Number(mtime) + 1).toISOString()
}

test('logs that end before --at are refused, because the restore would delete newer znodes', async () => {
  await zk.create('/stale')
  await cp(join(folder, 'live'), join(folder, 'stopped'), {
    recursive: true,
    filter: path => !/snapshot\.[^0]/.test(path),
  })
  await zk.create('/stale/newer')
  const restore = (at: string) =>
    run(`restore /stale --at ${at} --zookeeper ${servers.zookeeperConnect}`, 'stopped')
  const { exitCode, stderr } = await restore(await moment())
  assert.equal(exitCode, 1)
  assert.notEqual(await zk.exists('/stale/newer'), null)
  const [, end] = /These logs end at .* or pass --at (\S+)/.exec(stderr)!
  assert.match((await restore(end!)).stdout, /delete \/stale\/newer/)
})

test('restoring to a time during a recursive deletion restores the whole subtree, but does not undo unrelated deletions', async () => {
  await using other = await ZooKeeper.connect(servers.zookeeperConnect)
  for (const path of ['/shop/tree/a/1', '/shop/tree/a/2', '/shop/tree/b'])
    await zk.createRecursive(path, path)
  const expected = await servers.znodes('/shop')
  for (const path of ['/shop/tree/obsolete', '/shop/job']) await zk.create(path)
  await zk.delete('/shop/tree/obsolete')
  await other.delete('/shop/job')
  await other.deleteRecursive('/shop/tree/a')
  const at = await moment()
  await other.deleteRecursive('/shop/tree')
  assert.match((await run('history /shop/tree')).stdout, /ends a recursive deletion of 5 znodes/)
  const line = `restore /shop --at ${at} --zookeeper ${servers.zookeeperConnect}`
  assert.equal(JSON.parse((await run(`${line} --exact --dry-run --json`)).stdout).length, 2)
  assert.match((await run(line)).stderr, /inside a recursive deletion of \/shop\/tree.*The 3 znodes/)
  assert.deepEqual(await servers.znodes('/shop'), expected)
})

test('a repeated restore advances the sequence counter of a znode that an interrupted run has created', async () => {
  const enqueue = async () => (await zk.create('/queue/job-', '', { mode: 'persistent-sequential' })).path
  await zk.create('/queue')
  await zk.delete(await enqueue())
  const waiting = await enqueue()
  const at = await moment()
  await zk.deleteRecursive('/queue')
  // A restore that is interrupted before its last step leaves these znodes behind.
  await zk.create('/queue')
  await zk.create(waiting, '')
  const { exitCode, stderr } = await run(`restore /queue --at ${at} --zookeeper ${servers.zookeeperConnect}`)
  assert.equal(exitCode, 0, stderr)
  assert.equal(await enqueue(), '/queue/job-0000000002')
})

test('after a missing or damaged log, the history begins at a later snapshot, and a warning says so', async () => {
  await zk.create('/count', '0')
  let count = 0
  const logsIn = async (name: string) =>
    (await readdir(join(folder, name, 'version-2')))
      .filter(one => one.startsWith('log.'))
      .sort((a, b) => a.length - b.length || (a < b ? -1 : 1))
  const earlierLogs = (await logsIn('live')).length
  while ((await logsIn('live')).length < earlierLogs + 7) await zk.setData('/count', `${++count}`)
  await servers.server(1).stop()
  assert.equal(JSON.parse((await run('history /count --json')).stdout).length, count + 1)
  for (const name of ['missing', 'damaged']) {
    await cp(join(folder, 'live'), join(folder, name), { recursive: true })
    const file = join(folder, name, 'version-2', (await logsIn(name))[earlierLogs + 2]!)
    await (name === 'missing' ? rm(file) : writeFile(file, (await readFile(file)).fill(7, 60, 64)))
    const { stdout, stderr } = await run('history /count --json', name)
    assert.match(stderr, /cannot begin at snapshot\.0/)
    const changes: { before: { data: string }; after: { data: string } }[] = JSON.parse(stdout)
    assert.ok(changes.every(one => Number(atob(one.after.data)) === Number(atob(one.before.data)) + 1))
    assert.equal(atob(changes.at(-1)!.after.data), `${count}`)
  }
})

test('the history can be read from the data directory of an Apache ZooKeeper server', async () => {
  const fixture = (name: string) =>
    new URL(`../../../zookeeper-server/test/fixtures/apache-3.9-${name}`, import.meta.url)
  const to = join(folder, 'apache', 'version-2')
  await mkdir(to, { recursive: true })
  await copyFile(fixture('snapshot.0'), join(to, 'snapshot.0'))
  await writeFile(join(to, 'log.100000001'), gunzipSync(await readFile(fixture('log.100000001.gz'))))
  const { stdout, stderr } = await run('history / --recursive', 'apache')
  assert.equal(stderr, '')
  assert.match(stdout, /zxid 0x1000000\w\w {2}session 0x\w+ {2}create \//)
})
