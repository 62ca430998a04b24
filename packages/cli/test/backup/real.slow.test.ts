import assert from 'node:assert/strict'
import { mkdtempDisposable, readdir, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Admin, Producer } from '@vivarium/kafka-client'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { unpack } from '../../../test-support/src/packed-folder.ts'
import { readAll } from '../../../test-support/src/simulation/backup-stage.ts'
import { StoredCluster } from '../../../test-support/src/stored-cluster.ts'
import { startCluster, type TestCluster } from '../../../testing/src/index.ts'
import { runCommand } from '../run-command.ts'

async function copy(source: TestCluster, target: TestCluster, onBackup = () => {}): Promise<void> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'backup-'))
  const run = async (
    name: string,
    { bootstrapServers, zookeeperConnect }: TestCluster,
    ...more: string[]
  ) => {
    const addresses = ['--bootstrap-server', bootstrapServers.join(), '--zookeeper', zookeeperConnect]
    const { exitCode, stderr } = await runCommand(name, [...addresses, '--backup', folder.path, ...more])
    assert.equal(exitCode, 0, stderr)
  }
  await run('backup', source).finally(onBackup)
  await run('restore', target, '--execute')
}

test('a running registry serves the restored schemas, and continues their ids', async () => {
  await using source = await startCluster({ schemaRegistry: true })
  await using target = await startCluster({ schemaRegistry: true })
  const register = async ({ schemaRegistry }: TestCluster, type: string) => {
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema: `"${type}"` }),
    }
    return (
      (await (await fetch(`${schemaRegistry}/subjects/${type}/versions`, request)).json()) as { id: number }
    ).id
  }
  for (const type of ['int', 'long']) await register(source, type)
  await copy(source, target)
  assert.deepEqual([await register(target, 'string'), await register(target, 'long')], [3, 2])
})

test('a queue of sequential znodes is backed up with its sequence counter while clients use it', async () => {
  await using source = await startCluster()
  await using target = await startCluster()
  await using zk = await ZooKeeper.connect(source.zookeeperConnect)
  await zk.create('/queue')
  const job = { op: 'create', path: '/queue/job-', mode: 'persistent-sequential' } as const
  const size = Number(process.env.ZNODES ?? 2_000)
  const waiting: string[] = []
  while (waiting.length < size)
    waiting.push(...(await zk.multi(Array(500).fill(job))).map(({ path }) => path))
  let isBusy = true
  const work = async () => {
    while (isBusy) waiting.push((await zk.multi([job, { op: 'delete', path: waiting.shift()! }]))[0]!.path)
  }
  const workers = Array.from({ length: 8 }, work)
  await copy(source, target, () => {
    isBusy = false
  })
  await Promise.all(workers)
  await using restored = await ZooKeeper.connect(target.zookeeperConnect)
  await restored.multi([job])
  const numbers = (await restored.getChildren('/queue')).children.sort().map(name => Number(name.slice(4)))
  assert.deepEqual([numbers.length, numbers.at(-1)! - numbers[0]!], [size + 1, size])
})

test('backups in format version 1 can be restored, extended by a new backup, and pruned', async () => {
  // Commit ceadb523 wrote this cluster and its two backups, each after one record for every topic.
  const fixture = await readFile(new URL('../fixtures/backup-1-with-cluster.json.gz', import.meta.url))
  await using folder = await mkdtempDisposable(join(tmpdir(), 'backup-'))
  const { ids } = (await unpack(fixture, folder.path)) as { ids: string[] }
  await using servers = await StoredCluster.start(folder.path)
  const place = join(folder.path, 'place')
  const run = async (name: string, line: string) => {
    const addresses = [
      '--bootstrap-server',
      servers.bootstrapServers,
      '--zookeeper',
      servers.zookeeperConnect,
    ]
    const { exitCode, stdout, stderr } = await runCommand(name, [
      ...addresses,
      '--backup',
      place,
      '--json',
      ...line.split(' '),
    ])
    assert.deepEqual([exitCode, stderr.match(/Warning.*/g)], [0, null], stderr)
    return JSON.parse(stdout)[0]
  }
  const valuesOf = async (topic: string) =>
    (await readAll(servers.kafka, topic)).map(({ value }) => String(value))
  await run('restore', `--backup-id ${ids[0]} --topic orders --to oldest`)
  assert.deepEqual(await valuesOf('oldest'), ['first'])

  await new Producer(servers.kafka).send([{ topic: 'orders', value: 'third' }])
  await new Admin(servers.kafka).deleteTopics(['gone', 'oldest'])
  assert.deepEqual((await run('backup', '--keep-last 2')).pruned, [ids[0]])
  await run('backup', `--verify --backup-id ${ids[1]}`)
  await run('backup', '--keep-last 1')
  const logs = (await readdir(join(place, 'segments'), { recursive: true })).filter(name =>
    name.endsWith('.log'),
  )
  const countOf = (topic: string) => logs.filter(name => name.startsWith(topic)).length
  assert.deepEqual(['orders', 'people', 'gone'].map(countOf), [2, 2, 0])
  await run('restore', '--topic orders,people --to a,b')
  assert.deepEqual(
    [await valuesOf('a'), await valuesOf('b')],
    [
      ['first', 'second', 'third'],
      ['first', 'second'],
    ],
  )
})
