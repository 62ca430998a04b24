import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { at, create, restartAll, write } from '../../test-support/src/simulation/stage-topic.ts'
import { planRestore, restoreBackup } from '../src/internal.ts'
import { beforeRequests, restored } from './support.ts'

const readOnly = { perms: 1, id: { scheme: 'world', id: 'anyone' } }
const authorizer = {
  'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

/** Makes every write of the operator fail, to brokers and to ZooKeeper, once `remaining` has run out. */
function limitWrites(on: Stage): { remaining: number } {
  const limit = { remaining: Number.POSITIVE_INFINITY }
  const count = () => {
    if (limit.remaining-- <= 0) throw new Error('interrupted')
  }
  beforeRequests(on, api => /^(Restore|Create|Incremental)/.test(api) && count())
  for (const method of ['create', 'setData', 'setAcl', 'multi', 'delete'] as const) {
    const call = on.zk[method].bind(on.zk) as (...args: unknown[]) => Promise<never>
    on.zk[method] = async (...args: unknown[]) => {
      // The ephemeral znodes of a killed process disappear with its session.
      if (!/backup_lock|min-epoch/.test(String(args[0]))) count()
      return call(...args)
    }
  }
  return limit
}

test('a restore can be resumed correctly after an interruption at any write, even if a backup runs and prunes in between', async () => {
  const site = await stage({ brokers: 1 })
  const { run, admin, zk } = site
  await create(site)
  await write(site, 20)
  await run(admin.alterConsumerGroupOffsets('g', [at(7)]))
  const limit = limitWrites(site)
  let interruptions = 0
  // The first two writes only validate the topic and record the intent, so nothing has begun before them.
  for (let writes = 3; writes === interruptions + 3; writes++) {
    const expected = await site.read('t')
    await site.backUp()
    await run(admin.deleteTopics(['t']))
    await site.world.pass(2_000)
    limit.remaining = writes
    const error = await site.restore().catch((error: Error) => error)
    limit.remaining = Number.POSITIVE_INFINITY
    if (error !== undefined) {
      assert.match(error.message, /interrupted/)
      interruptions++
      const { backup } = await site.backUp({ isExpired: () => true })
      const saved = backup.topics.find(({ name }) => name === 't')
      if (saved !== undefined)
        assert.deepEqual([saved.configs, saved.partitions[0]!.endOffset], [{}, expected.length])
      await site.restore()
    }
    assert.deepEqual(await site.read('t'), expected)
    assert.equal((await run(admin.listConsumerGroupOffsets('g')))[0]?.offset, 7)
    assert.deepEqual((await run(zk.getChildren('/admin/restores'))).children, [])
    await write(site, 1)
  }
  assert.ok(interruptions >= 10, `${interruptions}`)
})

test('a repeated restore changes neither a topic that it has opened nor the offsets of its groups', async () => {
  const source = await stage({ brokers: 1 })
  await create(source)
  await write(source, 20)
  await source.run(source.admin.alterConsumerGroupOffsets('g', [at(7)]))
  await source.backUp()
  const target = await stage({ seed: 2, brokers: 1, from: source })
  const limit = limitWrites(target)
  // The last write that succeeds is the one that opens the topic.
  let hasOffsets = false
  beforeRequests(target, api => {
    hasOffsets ||= api === 'RestoreOffsets'
    if (hasOffsets && api === 'IncrementalAlterConfigs') limit.remaining = 1
  })
  await assert.rejects(target.restore(), /interrupted/)
  hasOffsets = false
  limit.remaining = Number.POSITIVE_INFINITY
  await write(target, 5)
  await target.run(target.admin.alterConsumerGroupOffsets('g', [at(23)]))
  await target.restore()
  assert.equal((await target.read('t')).length, 25)
  assert.equal((await target.run(target.admin.listConsumerGroupOffsets('g')))[0]?.offset, 23)
})

test('a resumed restore completes an ACL-protected subtree, and removes its temporary identity from the ACLs', async () => {
  const source = await stage({ brokers: 1 })
  await source.run(source.zk.createRecursive('/app/child'))
  await source.run(source.zk.setAcl('/app', [readOnly]))
  await source.backUp()
  const target = await stage({ seed: 2, brokers: 1, from: source })
  limitWrites(target).remaining = 1
  await assert.rejects(target.restore(), /interrupted/)
  assert.equal((await target.run(target.zk.getAcl('/app'))).acl.length, 2)
  target.connections.zk = target.openZooKeeper()
  await target.restore()
  assert.notEqual(await target.run(target.zk.exists('/app/child')), null)
  assert.deepEqual((await target.run(target.zk.getAcl('/app'))).acl, [readOnly])
})

test('a restore does not reconfigure a topic that a client has written to since the restore was planned', async () => {
  const source = await stage({ brokers: 1 })
  await create(source, { 'retention.ms': '1' })
  await source.backUp()
  const target = await stage({ seed: 2, brokers: 1, from: source })
  const plan = await target.run(planRestore(target.connections, {}))
  await create(target)
  await write(target, 1)
  const configStat = () => target.run(target.zk.exists('/config/topics/t'))
  const before = await configStat()
  await assert.rejects(target.run(restoreBackup(target.connections, plan)), /Topic t exists, with records/)
  assert.deepEqual(await configStat(), before)
})

/** Backs up a cluster with a user, and with an ACL that lets everyone only read the topic. */
async function securedSource(): Promise<Stage> {
  const source = await stage({ brokers: 1 })
  await create(source)
  await write(source, 3)
  const acls = [{ principal: 'User:*', permissionType: 'Allow', operation: 'Read', host: '*' }]
  await source.run(source.zk.createRecursive('/kafka-acl/Topic/t', JSON.stringify({ version: 1, acls })))
  await source.run(source.admin.alterClientQuotas({ user: 'anna' }, { producer_byte_rate: 1_000 }))
  await source.backUp()
  return source
}

test('the znodes of restored users and ACLs are owned by the brokers, not by the operator who runs the restore', async () => {
  const target = await stage({ seed: 2, brokers: 1, from: await securedSource(), settings: authorizer })
  const { run, zk } = target
  const owners = [{ perms: 31, id: { scheme: 'ip', id: '10.0.0.0/16' } }]
  await run(zk.setAcl('/config/users', owners))
  await run(zk.setAcl('/config/topics', [...owners, readOnly]))
  await run(zk.addAuth('digest', 'operator:secret'))
  await target.restore()
  assert.deepEqual((await run(zk.getAcl('/config/users/anna'))).acl, owners)
  assert.deepEqual((await run(zk.getAcl('/kafka-acl/Topic/t'))).acl, [...owners, readOnly])
  await restartAll(target)
})

test('a topic’s ACLs take effect before its first record is restored, and do not prevent the restore from reopening the topic', async () => {
  const source = await securedSource()
  const target = await stage({ seed: 2, brokers: 2, from: source, settings: authorizer })
  const aclCounts = new Set<number>()
  beforeRequests(
    target,
    async api => api === 'RestoreRecords' && aclCounts.add((await target.admin.describeAcls()).length),
  )
  await target.restore()
  assert.deepEqual([...aclCounts], [1])
  assert.deepEqual(await target.read('t'), await source.read('t'))
  assert.doesNotMatch(
    String((await target.run(target.zk.getData('/config/topics/t'))).data),
    /max.message.bytes/,
  )
  assert.match((await restored(source, { brokers: 1 })).warnings.join(), /ACLs.*have no effect/)
})
