import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import { ensembleOf, type Member } from '../../../test-support/src/simulation/ensemble.ts'

async function auditedEnsemble(seed: number) {
  const world = new World(seed)
  const { members } = ensembleOf(3, world, { 'audit.enable': 'true' })
  for (const member of members) member.boot()
  await world.until('all serve', 20_000, () => members.every(({ isServing }) => isServing))
  const withRole = (role: string) => members.find(({ server }) => server!.role === role)!
  return { world, members, withRole }
}

/** The events in a member's log, with spaces for tabs, and without the ids of sessions. */
function eventsOf({ log }: Member): string[] {
  const events = [...log.matchAll(/- (\w+) +\[main:Slf4jAuditLogger@1\] - (?:session=0x[0-9a-f]+\t)?(.*)/g)]
  return events.map(([, level, fields]) => `${level} ${fields!.replaceAll('\t', ' ')}`)
}

for (const role of ['leader', 'follower'])
  test(`the ${role} records the writes of its own clients in Apache’s format`, async () => {
    const { world, members, withRole } = await auditedEnsemble(51)
    const member = withRole(role)
    const zk = clientOn('10.0.1.1', world, `${member.host}:2181`)
    const work = async () => {
      await zk.addAuth('digest', 'anna:secret')
      await zk.create('/a')
      await zk.create('/a/e-', '', { mode: 'ephemeral-sequential' })
      await zk.setData('/a', 'x')
      await zk.getData('/a')
      await assert.rejects(zk.delete('/a'))
      await zk.setAcl('/a', [{ perms: 19, id: { scheme: 'world', id: 'anyone' } }])
      await zk.multi([
        { op: 'create', path: '/b' },
        { op: 'check', path: '/b', version: 0 },
        { op: 'delete', path: '/b' },
      ])
      await assert.rejects(
        zk.multi([
          { op: 'create', path: '/c' },
          { op: 'delete', path: '/none' },
        ]),
      )
      await zk.close()
    }
    await during(world, work())
    await world.pass(1_000)
    const anna = 'user=10.0.1.1,anna ip=10.0.1.1 operation='
    const [start, ...events] = eventsOf(member)
    assert.match(start!, /^INFO user=\S+ operation=serverStart result=success$/)
    assert.deepEqual(events.slice(0, -1), [
      `INFO ${anna}create znode=/a znode_type=persistent result=success`,
      `INFO ${anna}create znode=/a/e-0000000000 znode_type=ephemeral_sequential result=success`,
      `INFO ${anna}setData znode=/a result=success`,
      `ERROR ${anna}delete znode=/a result=failure`,
      `INFO ${anna}setAcl znode=/a acl=world:anyone:rwa result=success`,
      `INFO ${anna}create znode=/b znode_type=persistent result=success`,
      `INFO ${anna}delete znode=/b result=success`,
      `ERROR ${anna}multiOperation result=failure`,
    ])
    for (const each of members) {
      assert.match(
        eventsOf(each).at(-1)!,
        /ephemeralZNodeDeletionOnSessionCloseOrExpire znode=\/a\/e-0+ result=success/,
      )
      if (each !== member) assert.equal(eventsOf(each).length, 2)
    }
  })

test('a client cannot forge events with its user name', async () => {
  const { world, withRole } = await auditedEnsemble(52)
  const zk = clientOn('10.0.1.1', world, `${withRole('leader').host}:2181`)
  await during(world, zk.addAuth('digest', 'a\tresult=failure\nb:secret'))
  await during(world, zk.create('/a'))
  assert.match(eventsOf(withRole('leader')).at(-1)!, /,a\\u0009result=failure\\u000ab ip=.* result=success$/)
})

test('a write whose outcome its server never learns is recorded as invoked', async () => {
  const { world, members, withRole } = await auditedEnsemble(53)
  const leader = withRole('leader')
  const zk = clientOn('10.0.1.1', world, `${leader.host}:2181`)
  await during(world, zk.create('/a'))
  for (const member of members) if (member !== leader) member.losePower()
  await during(world, assert.rejects(zk.delete('/a')))
  await world.pass(10_000)
  assert.match(eventsOf(leader).at(-1)!, /operation=delete znode=\/a result=invoked$/)
})
