import assert from 'node:assert/strict'
import { cp, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { readShareGroupState, writeShareGroupState } from '@vivarium/kafka-protocol'
import { app, text, topic } from '@vivarium/streams'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { pack, unpack } from '../../../test-support/src/packed-folder.ts'
import { readAll } from '../../../test-support/src/simulation/backup-stage.ts'
import { until } from '../../../test-support/src/until.ts'
import { startCluster } from '../../../testing/src/index.ts'
import { runCommand } from '../run-command.ts'

const fixtureOf = (version: number) => new URL(`../fixtures/backup-${version}.json.gz`, import.meta.url)
const readOnly = [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }]
const brokerSettings = {
  'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'vivarium.deleted.topic.retention.ms': 86_400_000,
}

async function open(more = {}) {
  const servers = await startCluster({ brokerSettings, ...more })
  const cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  const zk = await ZooKeeper.connect(servers.zookeeperConnect.split('/')[0]!)
  const brokers = ['--bootstrap-server', servers.bootstrapServers.join()]
  return {
    servers,
    cluster,
    zk,
    admin: new Admin(cluster),
    run: (name: string, place: string, line = '') =>
      runCommand(name, [
        ...brokers,
        '--zookeeper',
        servers.zookeeperConnect,
        '--backup',
        place,
        ...line.split(' ').filter(Boolean),
      ]),
    undelete: (line: string) => runCommand('undelete', [...brokers, ...line.split(' ')]),
    [Symbol.asyncDispose]: () => Promise.all([zk.close(), cluster.close()]).then(() => servers.stop()),
  }
}
type Site = Awaited<ReturnType<typeof open>>

function ok({ exitCode, stdout, stderr }: Awaited<ReturnType<typeof runCommand>>): string {
  assert.equal(exitCode, 0, stderr)
  return stdout
}

const recordsOf = async ({ cluster }: Site, topic: string) =>
  (await readAll(cluster, topic)).map(
    one => `${one.partition}@${one.offset} ${one.timestampMs} ${one.key}=${one.value} ${one.headers}`,
  )

/** Everything that clients can see of the data that `before` creates. */
async function survey(site: Site) {
  const { cluster, admin, zk } = site
  const topics = [
    { topicId: (await cluster.topic('orders')).topicId, partitions: [{ partition: 0, leaderEpoch: -1 }] },
  ]
  const shared = (await cluster.any(readShareGroupState, { groupId: 'packers', topics })).results[0]!
    .partitions[0]!
  const znodeOf = async (path: string) => [
    (await zk.getData(path)).data?.toString('hex') ?? null,
    (await zk.getAcl(path)).acl,
  ]
  await until(async () => (await admin.describeAcls()).length === 2, 'the ACLs are missing')
  return {
    records: await recordsOf(site, 'orders'),
    configs: (await admin.describeConfigs({ type: 'topic', name: 'orders' })).flatMap(one =>
      one.isOwn ? `${one.name}=${one.value}` : [],
    ),
    offsets: await admin.listConsumerGroupOffsets('billing'),
    shared: [shared.startOffset, shared.stateBatches],
    acls: (await admin.describeAcls()).map(acl => JSON.stringify(acl)).sort(),
    users: await admin.describeUserScramCredentials(),
    quotas: await admin.describeClientQuotas(),
    znodes: await Promise.all(
      ['/app', '/app/null', '/app/empty', '/app/queue/job-0000000002', '/config/shop'].map(znodeOf),
    ),
  }
}

let source: Site
let folder: string
let place: string

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'backup-'))
  place = join(folder, 'first', 'place')
  source = await open()
  const { cluster, admin, zk } = source
  await admin.createTopics([
    { name: 'orders', partitions: 3, configs: { 'retention.ms': '-1', 'max.message.bytes': '5000' } },
  ])
  const at = { topic: 'orders', partition: 0 }
  await new Producer(cluster, { compression: 'gzip' }).send([
    { ...at, key: 'a', value: 'ä', timestampMs: 1_000, headers: [['trace', '1']] },
    { ...at, key: null, value: '' },
    { ...at, key: 'a', value: null },
  ])
  const producer = new TransactionalProducer(cluster, { transactionalId: 'shop' })
  await producer.send([{ ...at, partition: 1, value: 'committed' }])
  await producer.sendOffsets([{ ...at, offset: 1, metadata: 'note' }], { groupId: 'billing' })
  await producer.commit()
  await producer.send([{ ...at, partition: 1, value: 'open' }])
  await producer.sendOffsets([{ ...at, offset: 2 }], { groupId: 'billing' })
  await admin.alterConsumerGroupOffsets('ahead', [{ ...at, offset: 99 }])
  await admin.alterShareGroupOffsets('packers', [{ ...at, offset: 1 }])
  const stateBatches = [{ firstOffset: 2, lastOffset: 2, deliveryState: 2, deliveryCount: 1 }]
  const partitions = [{ partition: 0, stateEpoch: -1, leaderEpoch: -1, startOffset: 1, stateBatches }]
  await cluster.any(writeShareGroupState, {
    groupId: 'packers',
    topics: [{ topicId: (await cluster.topic('orders')).topicId, partitions }],
  })
  for (const pattern of ['literal', 'prefixed'])
    ok(
      await runCommand(
        'kafka-acls',
        `--bootstrap-server ${source.servers.bootstrapServers} --add --allow-principal User:anna --operation Read --topic orders --resource-pattern-type ${pattern}`.split(
          ' ',
        ),
      ),
    )
  await admin.alterUserScramCredentials('anna', 'secret')
  await admin.alterClientQuotas({ user: 'bob', 'client-id': 'a/b' }, { producer_byte_rate: 1_000 })
  for (const [path, data] of [
    ['/app', Buffer.from([0, 255])],
    ['/app/null', null],
    ['/app/empty', ''],
    ['/app/queue', ''],
    ['/config/shop', 'own'],
  ] as const)
    await zk.create(path, data)
  for (const mode of ['ephemeral', 'ephemeral', 'persistent'] as const)
    await zk.create('/app/queue/job-', 'x', { mode: `${mode}-sequential` })
  await zk.setAcl('/app', readOnly)
  assert.match(ok(await source.run('backup', place)), /is complete; topics: 1 .*\n.*holds credentials/)
  await producer.abort()
  // A new format version adds a fixture. Existing ones never change.
  if (process.env.NEW_FIXTURE)
    await writeFile(
      fixtureOf(Number(process.env.NEW_FIXTURE)),
      await pack(join(folder, 'first'), await survey(source)),
      { flag: 'wx' },
    )
})

after(async () => {
  await source[Symbol.asyncDispose]()
  await rm(folder, { recursive: true })
})

test('a whole cluster is restored under another chroot, and clients continue where they left off', async () => {
  await using ensemble = await startCluster({ brokers: 0 })
  await using target = await open({ zookeeper: `${ensemble.zookeeperConnect}/kafka` })
  const znodes = await ensemble.znodes()
  assert.match(
    ok(await target.run('restore', place, '--dry-run')),
    /create topic orders.*groups: 3.*dry run/s,
  )
  assert.deepEqual(await ensemble.znodes(), znodes)
  ok(await target.run('restore', place, '--execute'))
  assert.deepEqual(await survey(target), await survey(source))
  assert.equal((await target.admin.listConsumerGroupOffsets('ahead'))[0]!.offset, 3)
  await target.zk.create('/app/queue/job-', '', { mode: 'persistent-sequential' })
  assert.deepEqual((await target.zk.getChildren('/app/queue')).children.sort(), [
    'job-0000000002',
    'job-0000000003',
  ])
  // This producer has the id and the sequence numbers of the restored batch.
  await new Producer(target.cluster).send(
    [0, 0, 0, 1].map(partition => ({ topic: 'orders', partition, value: 'new' })),
  )
  assert.equal((await recordsOf(target, 'orders')).length, 8)
  assert.match(
    (await target.run('restore', place, '--execute')).stderr,
    /Nothing was restored.\nTopic orders exists/,
  )
  assert.match((await target.run('backup', place)).stderr, /has the backups of cluster/)
})

for (const version of [1, 2])
  test(`a backup in format version ${version} is restored completely`, async () => {
    const expected = await unpack(await readFile(fixtureOf(version)), join(folder, `old-${version}`))
    await using target = await open()
    await target.admin.createTopics([{ name: 'orders', partitions: 3 }])
    ok(await target.run('restore', join(folder, `old-${version}`, 'place'), '--execute'))
    assert.deepEqual(await survey(target), expected)
  })

test('backup files are private to their owner, and a restore reports damage to any file before it writes anything', async () => {
  const copy = join(folder, 'damaged')
  await cp(place, copy, { recursive: true })
  assert.match(ok(await runCommand('backup', ['verify', '--backup', copy])), /is intact/)
  for (const name of await readdir(place, { recursive: true })) {
    const info = await stat(join(place, name))
    if (process.platform !== 'win32') assert.equal(info.mode & 0o077, 0, name)
    if (info.isDirectory()) continue
    const [file, bytes] = [join(copy, name), await readFile(join(place, name))]
    for (const damaged of [
      bytes.map((byte, at) => (at === 12 ? byte ^ 1 : byte)),
      bytes.subarray(0, -1),
      null,
    ]) {
      await (damaged === null ? rm(file) : writeFile(file, damaged))
      const { exitCode, stderr } = await (damaged === null
        ? source.run('restore', copy, '--topic orders --to never --execute')
        : runCommand('backup', ['verify', '--backup', copy]))
      assert.ok(
        exitCode === 1 && (stderr.includes(basename(name)) || stderr.includes('incomplete backup')),
        `${name}: ${stderr}`,
      )
    }
    await writeFile(file, bytes)
  }
  await writeFile(join(copy, 'vivarium-backup.json'), '{"version":2}')
  assert.match((await source.run('restore', copy, '--execute')).stderr, /has format version 2/)
  await rm(join(copy, 'vivarium-backup.json'))
  assert.match((await source.run('backup', copy)).stderr, /has files in backups/)
  assert.deepEqual(await source.admin.listTopics(), ['orders'])
})

const stateOf = async (topic: string) => [
  await recordsOf(source, topic),
  (await source.admin.listConsumerGroupOffsets('billing', [{ topic, partition: 0 }])).map(
    ({ offset }) => offset,
  ),
  (await source.admin.describeConfigs({ type: 'topic', name: topic }, ['max.message.bytes']))[0]!.value,
]

test('a topic is restored under a new name', async () => {
  ok(await source.run('restore', place, '--topic orders --to copy --execute'))
  assert.deepEqual(await stateOf('copy'), await stateOf('orders'))
})

test('a topic is deleted, undeleted and purged', async () => {
  const { admin, undelete } = source
  const expected = await stateOf('copy')
  await admin.deleteTopics(['copy'])
  await admin.createTopics([{ name: 'copy', partitions: 1 }])
  assert.deepEqual(await stateOf('copy'), [[], [], '1048588'])
  await using producer = new Producer(source.cluster)
  await producer.send([{ topic: 'copy', value: 'An undelete would replace an empty topic.' }])
  assert.match((await undelete('copy')).stderr, /a topic with the same name exists/)
  await admin.deleteTopics(['copy'])
  assert.match((await undelete('copy')).stderr, /2 deleted topics are named copy/)
  const [first] = JSON.parse(ok(await undelete('list --json')))
  assert.match(ok(await undelete(`--topic-id ${first.topicId}`)), /Topic copy is back/)
  assert.deepEqual(await stateOf('copy'), expected)
  assert.match(ok(await undelete('purge copy')), /^Purged topic copy/)
  assert.match((await undelete('copy')).stderr, /No deleted topic copy is kept/)
})

test('an undelete is refused while a newer topic of the same name is still being deleted, even after that topic is purged', async () => {
  await using site = await open()
  const { admin, cluster, servers, undelete } = site
  await using zk = await ZooKeeper.connect(servers.zookeeperConnect)
  await servers.createTopic('twice')
  await admin.alterConsumerGroupOffsets('readers', [{ topic: 'twice', partition: 0, offset: 7 }])
  const { topicId } = await cluster.topic('twice')
  await admin.deleteTopics(['twice'])
  await until(async () => (await zk.exists('/brokers/topics/twice')) === null)
  // No broker has this id, so the deletion never ends.
  await zk.create('/brokers/topics/twice', '{"version":1,"partitions":{"0":[99]}}')
  await zk.create('/admin/delete_topics/twice', '')
  await until(async () => JSON.parse(ok(await undelete('list --json'))).length === 2)
  assert.match((await undelete(`--topic-id ${topicId}`)).stderr, /a deletion still waits for a broker/)
  const other = JSON.parse(ok(await undelete('list --json'))).at(-1)
  ok(await undelete(`purge --topic-id ${other.topicId}`))
  assert.match((await undelete('twice')).stderr, /a deletion still waits for a broker/)
  assert.deepEqual(await admin.listConsumerGroupOffsets('readers'), [])
})

test('later backups copy only new data, and pruning removes the objects that no remaining backup needs', async () => {
  const pruned = join(folder, 'pruned')
  const backUp = async (line: string) =>
    JSON.parse(ok(await source.run('backup', pruned, `--json ${line}`)))[0]
  await source.servers.createTopic('gone')
  await source.servers.produce('gone', ['x'])
  const first = await backUp('')
  await source.admin.deleteTopics(['gone'])
  const second = await backUp('--keep-last 1 --keep-within 1d')
  assert.deepEqual([second.copiedBytes, second.pruned], [0, []])
  assert.deepEqual((await backUp('--keep-last 2')).pruned, [first.id])
  assert.equal(JSON.parse(ok(await runCommand('backup', ['list', '--json', '--backup', pruned]))).length, 2)
  ok(await runCommand('backup', ['verify', '--backup', pruned, '--backup-id', second.id]))
  assert.ok(!(await readdir(pruned, { recursive: true })).some(name => /gone.*\.log$/.test(name)))
})

test('a znode that cannot be read fails the backup, unless it is excluded', async () => {
  await source.zk.create('/private', 'x', {
    acl: [{ perms: 31, id: { scheme: 'digest', id: 'other:hash' } }],
  })
  assert.match((await source.run('backup', join(folder, 'denied'))).stderr, /\/private.*--exclude-znode/)
  ok(await source.run('backup', join(folder, 'denied'), '--exclude-znode /private'))
  await source.zk.delete('/private')
})

test('backups provide the history of a znode, and restoring the root znode does not change Kafka’s own znodes', async () => {
  const zk = (line: string) =>
    runCommand('zk', [...line.split(' '), '--backup', place], '', { isShortName: true })
  const at = new Date().toISOString()
  await source.zk.setData('/config/shop', 'wrong')
  ok(await source.run('backup', place))
  assert.match(
    ok(await zk('history /config/shop')),
    /change \/config\/shop\n {4}-own\n {4}\+wrong\nThe history reaches from/,
  )
  const plan = JSON.parse(
    ok(await zk(`restore / --at ${at} --zookeeper ${source.servers.zookeeperConnect} --execute --json`)),
  )
  assert.deepEqual(
    plan.map(({ path }: { path: string }) => path),
    ['/config/shop'],
  )
  assert.equal(String((await source.zk.getData('/config/shop')).data), 'own')
})

test('the znodes that backups and restores create have the same ACL protection as the brokers’ znodes', async t => {
  await using site = await open()
  const directory = await mkdtemp(join(tmpdir(), 'backup-'))
  t.after(() => rm(directory, { recursive: true }))
  await using zk = await ZooKeeper.connect(site.servers.zookeeperConnect)
  const acl = [{ perms: 31, id: { scheme: 'ip', id: '127.0.0.1' } }]
  await zk.setAcl('/admin', acl)
  await site.servers.createTopic('a')
  ok(await site.run('backup', directory))
  ok(await site.run('restore', directory, '--topic a --to b --execute'))
  for (const name of ['backup_lock', 'last_backup', 'restores'])
    assert.deepEqual((await zk.getAcl(`/admin/${name}`)).acl, acl, name)
})

test('a topic with the longest possible name is backed up to a directory, which the output names', async () => {
  const topic = 'x'.repeat(249)
  const directory = join(folder, 'long')
  await source.servers.createTopic(topic)
  await source.servers.produce(topic, ['record'])
  const output = ok(await source.run('backup', directory, '--exclude-topic ord*'))
  assert.ok(output.includes(`copied to ${directory}.`), output)
  assert.match(output, /is complete, except .* left out: orders/)
  ok(await source.run('restore', directory, `--topic ${topic} --to short`))
  assert.deepEqual(await recordsOf(source, 'short'), await recordsOf(source, topic))
  assert.match(
    ok(await source.run('backup', directory, '--verify --compare')),
    /agrees with the cluster.*orders: only in the cluster.*x: equal records: 1,/s,
  )
})

test('zk restore from a backup keeps a znode that was created after the backup but before --at', async () => {
  await source.zk.create('/config/shop/later')
  const at = new Date(Date.now() + 1_000).toISOString()
  const words = ['restore', '/config/shop', '--at', at, '--zookeeper', source.servers.zookeeperConnect]
  const { stderr } = await runCommand('zk', [...words, '--backup', place], '', { isShortName: true })
  assert.match(stderr, /\/config\/shop\/later is left as it is/)
  assert.notEqual(await source.zk.exists('/config/shop/later'), null)
})

test('a backup location in an unsupported remote syntax is rejected, unless a local directory of that name has backups', async t => {
  const workingDirectory = process.cwd()
  process.chdir(folder)
  t.after(() => process.chdir(workingDirectory))
  const entries = await readdir(folder)
  const mistakes = [
    's3:host.invalid/bucket',
    's3:/bucket',
    's3//bucket',
    'me@host.invalid:/srv',
    'sftp:me@host.invalid:/srv',
    'nas:kafka',
    '~/backups',
    '$HOME/backups',
  ]
  for (const mistake of mistakes) {
    const { exitCode, stderr } = await source.run('backup', mistake)
    assert.ok(exitCode === 2 && stderr.includes(`write ./${mistake}`), stderr)
  }
  assert.deepEqual(await readdir(folder), entries)
  assert.match((await runCommand('backup', ['list', 'C:\\none'])).stderr, /is not a Vivarium backup/)
  ok(await source.run('backup', './~/backups'))
  const verified = await runCommand('backup', ['verify', '~/backups'])
  assert.match(ok(verified), /is intact/)
  assert.match(verified.stderr, /~\/backups is the local directory/)
})

test('a restore leaves other Kafka clusters in the ensemble alone, and lists the znodes that it creates', async () => {
  await using ensemble = await startCluster({ brokers: 0 })
  await using site = await open({ zookeeper: `${ensemble.zookeeperConnect}/kafka` })
  const { zk } = site
  // The backup shows that /neighbour and the root are clusters. Only the ensemble shows that /later is a
  // cluster.
  const removed = [
    '/neighbour/brokers/topics/deleted',
    '/neighbour/kafka-acl/Topic/revoked',
    '/kafka-acl/Topic/revoked',
    '/later/config/topics/deleted',
  ]
  const signatureOf = (chroot: string) => [`${chroot}/brokers/ids`, `${chroot}/brokers/topics`]
  for (const path of [...signatureOf('/neighbour'), ...signatureOf(''), ...removed, '/shop/a'])
    await zk.createRecursive(path)
  const directory = join(folder, 'shared')
  ok(await site.run('backup', directory))
  for (const path of [...removed, '/shop']) await zk.deleteRecursive(path)
  for (const path of signatureOf('/later')) await zk.createRecursive(path)
  assert.match(
    ok(await site.run('restore', directory, '--dry-run')),
    /create znode \/shop, and 1 below it\n.* cluster in \/\n.* in \/later\n.* in \/neighbour\n/,
  )
  ok(await site.run('restore', directory))
  for (const path of removed) assert.equal(await zk.exists(path), null, path)
  assert.notEqual(await zk.exists('/shop/a'), null)
})

test('--keep-within reads m as months with a warning, and min as minutes', async () => {
  const directory = join(folder, 'ages')
  await cp(place, directory, { recursive: true })
  // The dry run judges a backup by its id alone.
  const yesterday = new Date(Date.now() - 86_400_000).toISOString().replace(/\W/g, '')
  await writeFile(join(directory, 'backups', `${yesterday}.json.gz`), '')
  const plan = (age: string) => runCommand('backup', [directory, '--keep-within', age, '--dry-run'])
  for (const age of ['6m', '4w', '1y']) assert.equal(ok(await plan(age)), 'No backup would be pruned.\n')
  assert.match((await plan('6m')).stderr, /6m is read as 6mo/)
  assert.equal(ok(await plan('600min')), `Would prune backup ${yesterday}.\n`)
})

test('a comparison with a cluster that has none of the saved topics fails', async () => {
  await using empty = await open()
  const { exitCode, stdout } = await empty.run('backup', place, '--verify --compare')
  assert.match(stdout, /is intact, but the cluster has none of its topics/)
  assert.equal(exitCode, 1)
})

test('--prune-only prunes the backups that its dry run lists, and takes no backup', async () => {
  await using site = await open()
  const directory = join(folder, 'prune-only')
  const run = (line = '') => site.run('backup', directory, line)
  for (let count = 0; count < 3; count++) ok(await run())
  const manifests = async () => (await readdir(join(directory, 'backups'))).sort()
  const [oldest, ...newer] = await manifests()
  const id = basename(oldest!, '.json.gz')
  assert.match((await run('--prune-only')).stderr, /needs --keep-last or --keep-within/)
  assert.equal(ok(await run('--prune-only --keep-last 2 --dry-run')), `Would prune backup ${id}.\n`)
  assert.equal(ok(await run('--prune-only --keep-last 2')), `Pruned backup ${id}.\n`)
  assert.deepEqual(await manifests(), newer)
})

test('verify --compare finds no differences in offsets and znodes after a restore, and lists later changes', async () => {
  await using ensemble = await startCluster({ brokers: 0 })
  await using target = await open({ zookeeper: `${ensemble.zookeeperConnect}/new` })
  const compare = async () => ok(await target.run('backup', place, '--verify --compare'))
  ok(await target.run('restore', place))
  const equal = await compare()
  assert.match(equal, /groups: ([1-9]\d*) of \1 are equal.\n.*znodes: ([1-9]\d*) of \2 are equal/)
  assert.doesNotMatch(equal, /except for/)

  const start = [{ topic: 'orders', partition: 0, offset: 0 }]
  await target.admin.alterConsumerGroupOffsets('billing', start)
  await target.admin.alterShareGroupOffsets('packers', start)
  await target.admin.alterUserScramCredentials('anna', 'another')
  await target.zk.delete('/config/shop')
  await target.zk.setAcl('/app/null', readOnly)
  await target.zk.setAcl('/app/empty', [{ perms: 31, id: { scheme: 'digest', id: 'someone:else' } }])
  const changed = await compare()
  for (const line of [
    'except for 6 of its offsets and znodes',
    'group "billing" in orders-0: offset 1 in the backup, and 0 in the cluster',
    'group "packers" in orders-0: offset 1 in the backup, and 0 in the cluster',
    '/new/config/users/anna: the data differs',
    '/config/shop: missing in the cluster',
    '/app/null: the ACL differs',
    '/app/empty: not compared, because this user may not read it',
  ])
    assert.ok(changed.includes(line), `${line} is not in ${changed}`)
})

test('--skip-znodes restores the topics without users and application znodes', async () => {
  await using target = await open()
  ok(await target.run('restore', place, '--skip-znodes'))
  assert.ok((await recordsOf(target, 'orders')).length > 0)
  assert.equal(await target.zk.exists('/app'), null)
  assert.deepEqual(await target.admin.describeUserScramCredentials(), [])
})

test('rewind prints its plan, and takes an application back to a backup', async t => {
  await using site = await open()
  const place = await mkdtemp(join(tmpdir(), 'vivarium-rewind-'))
  t.after(() => rm(place, { recursive: true }))
  await site.servers.createTopic('clicks', { partitions: 1 })
  /** Adds a click, and returns the counts that an instance emits until it has that total. */
  const countTo = async (total: number) => {
    await site.servers.produce('clicks', [{ key: 'ann', value: '/' }])
    const counts: number[] = []
    const counter = app('counter')
    counter
      .stream(topic('clicks', { value: text }))
      .groupByKey()
      .count('counts')
      .toStream()
      .peek(count => counts.push(count))
    await using _ = await counter.start({
      bootstrapServers: site.servers.bootstrapServers,
      state: 'memory',
      maxCacheBytes: 0,
    })
    await until(
      () => counts.includes(total),
      () => `${counts}`,
    )
    return counts
  }
  await countTo(1)
  ok(await site.run('backup', place))
  await countTo(2)
  const plan = ok(await site.run('rewind', place, 'counter --dry-run'))
  assert.match(
    plan,
    /replace topic counter-counts-changelog.*process clicks-0 again: offsets 1 to 1.*keep their old results.*dry run/s,
  )
  assert.deepEqual(await countTo(3), [3])
  const [result] = JSON.parse(ok(await site.run('rewind', place, 'counter --json')))
  assert.deepEqual(result.replays, [{ topic: 'clicks', partition: 0, from: 1, to: 3 }])
  assert.deepEqual(await countTo(4), [2, 3, 4])
  const refused = await site.run('rewind', place, 'counter --before 1d')
  assert.deepEqual([refused.exitCode, /has no backup from before/.test(refused.stderr)], [1, true])

  const reset = [
    '--bootstrap-server',
    site.servers.bootstrapServers.join(),
    '--application-id',
    'counter',
    '--input-topics',
    'clicks',
    '--dry-run',
  ]
  const warningsOf = async (...more: string[]) =>
    (await runCommand('kafka-streams-application-reset', [...reset, ...more])).stderr
  assert.match(await warningsOf('--by-duration', 'P1D'), /deletes all state.*vivarium rewind/)
  assert.equal(await warningsOf(), '')
})
