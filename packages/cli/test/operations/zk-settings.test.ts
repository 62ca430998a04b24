import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { SharedConfig, setting } from '@vivarium/zookeeper-client/recipes'
import { z } from 'zod'
import { until } from '../../../test-support/src/until.ts'
import { startCluster, type TestCluster } from '../../../testing/src/index.ts'
import { runCommand } from '../run-command.ts'

const folder = mkdtempSync(join(tmpdir(), 'vivarium-settings-'))
process.env.VIVARIUM_CLUSTERS = join(folder, 'clusters.json')
let servers: TestCluster
let zk: ZooKeeper

before(async () => {
  servers = await startCluster({ brokers: 0 })
  zk = await ZooKeeper.connect(servers.zookeeperConnect, { logger: false })
})

after(async () => {
  await zk.close()
  await servers.stop()
  rmSync(folder, { recursive: true })
})

const runAsTyped = (words: string[]) => runCommand('zk', ['settings', ...words], '', { isShortName: true })
const run = (line: string) => runAsTyped([...line.split(' '), '--zookeeper', servers.zookeeperConnect])
const undoIn = (stdout: string) =>
  Array.from(
    /To undo: .*? zk settings (.*)/.exec(stdout)![1]!.matchAll(/['"](.*?)['"]|\S+/g),
    ([word, quoted]) => quoted ?? word,
  )
const stored = async (path: string) => (await zk.getData(path)).data?.toString()

test('running programs see a change of several settings at once, and its undo too', async () => {
  await using config = await SharedConfig.open(zk, '/db', { host: 'db1', port: 5432 })
  await config.set({ host: 'db0' })
  const seen: string[] = []
  config.onChange(({ host, port }) => seen.push(`${host}:${port}`))
  assert.match((await run('/db')).stdout, /host +string +db0\nport +number +\(default: 5432\)/)
  assert.match((await run('/db host=db9 --dry-run')).stdout, /host: db0 -> db9\nThis was a dry run/)

  const { stdout } = await run('/db host=db2 port=6432 --expect host=db0')
  await until(() => seen.length === 1, 'the change arrives')
  assert.equal((await runAsTyped(undoIn(stdout))).exitCode, 0)
  await until(() => seen.length === 2, 'the undo arrives')
  assert.deepEqual(seen, ['db2:6432', 'db0:5432'])
  assert.equal(await zk.exists('/db/port'), null)
})

test('an undo does not overwrite the later change of a colleague', async () => {
  await using config = await SharedConfig.open(zk, '/shop', { size: 1, isOpen: true })
  const { stdout } = await run('/shop size=2 isOpen=false')
  await config.set({ size: 3 })
  const { exitCode, stderr } = await runAsTyped(undoIn(stdout))
  assert.deepEqual([exitCode, stderr], [4, 'size is 3, but 2 was expected.\nNothing has changed.\n'])
  assert.equal(await stored('/shop/isOpen'), 'false')
})

test('a wrong type or name is refused unless it is forced, and a schema is named as unchecked', async () => {
  await using _ = await SharedConfig.open(zk, '/mail', { isOn: true, retries: setting(z.number().min(1), 3) })
  const { exitCode, stderr } = await run('/mail isOn=False retrys=2')
  assert.equal(exitCode, 1)
  assert.match(stderr, /isOn is neither true nor false.\n.* retrys; did you mean retries\?/)
  assert.equal(await zk.exists('/mail'), null)
  assert.match((await run('/mail retries=0')).stderr, /retries has a schema/)
  assert.equal((await run('/mail isOn=False --force')).exitCode, 0)
  assert.match((await run('/mail')).stderr, /isOn is neither true nor false, so programs/)
  assert.match((await run('/mail retries=5')).stderr, /isOn is neither.*\nNothing has changed/)
  assert.equal((await run('/mail retries=5 isOn=false')).exitCode, 0)
})

test('credentials are neither shown nor put into the undo command, which restores them from a private file', async () => {
  await using config = await SharedConfig.open(zk, '/login', { apiKey: '', url: '', note: '' })
  await config.set({ apiKey: 'hunter1', url: 'pg://anna:hunter2@db', note: 'two\nlines \u001b[2J' })
  const outputs = [
    await run('/login'),
    await run('/login --json'),
    await run('/login apiKey:hunter4'),
    await run('/login --expect apiKey=x note=y'),
  ]
  const change = await run('/login apiKey=hunter3 url=pg://db note=one')
  for (const { stdout, stderr } of [...outputs, change]) {
    assert.doesNotMatch(stdout + stderr, /hunter/)
    assert.ok(!(stdout + stderr).includes('\u001b[2J'))
  }
  assert.match((await run('/login --show-secrets')).stdout, /hunter3/)
  const [file] = readdirSync(join(folder, 'undo'))
  if (process.platform !== 'win32') assert.equal(statSync(join(folder, 'undo', file!)).mode & 0o777, 0o600)
  await runAsTyped(undoIn(change.stdout))
  assert.deepEqual(
    [await stored('/login/apiKey'), await stored('/login/note')],
    ['hunter1', 'two\nlines \u001b[2J'],
  )
})

test('a change that ZooKeeper refuses in part changes nothing', async () => {
  await using config = await SharedConfig.open(zk, '/locked', { a: 0, b: 0 })
  await config.set({ a: 1, b: 1 })
  await zk.setAcl('/locked/b', [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }])
  const { exitCode, stderr } = await run('/locked a=2 b=2')
  assert.deepEqual([exitCode, await stored('/locked/a')], [1, '1'])
  assert.match(stderr, /NOAUTH.*\/locked\/b/)
})
