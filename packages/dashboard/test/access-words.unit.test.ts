import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AccessView, Acl } from '../src/api/access.ts'
import { aclList, newAcls } from '../src/api/access.ts'
import { aclsFor, grantProblem, mayDo, principalOf, sentencesOf } from '../src/web/access-words.ts'

const anna = 'User:anna'
const acl = (change: Partial<Acl>): Acl => ({
  resourceType: 'TOPIC',
  resourceName: 'orders',
  patternType: 'LITERAL',
  principal: anna,
  host: '*',
  operation: 'READ',
  permissionType: 'ALLOW',
  ...change,
})
const view = (...acls: Acl[]): AccessView => ({
  isEnforced: true,
  superUsers: ['User:admin'],
  allowsUnlisted: false,
  users: [],
  quotas: [],
  acls,
})
const ask = (what: AccessView, operation: Acl['operation'], name = 'orders', principal = anna) =>
  mayDo(what, { principal, resourceType: 'TOPIC', operation, name })

test('the ACLs of one resource are described in a single sentence', () => {
  const said = sentencesOf([
    acl({}),
    acl({ operation: 'WRITE' }),
    acl({ resourceName: 'shop-', patternType: 'PREFIXED', operation: 'ALL' }),
    acl({ resourceName: '*', operation: 'DELETE', permissionType: 'DENY', host: '10.0.0.1' }),
  ])
  assert.deepEqual(
    said.map(({ text }) => text),
    [
      'may read and write to topic orders',
      'may do everything with topics that begin with shop-',
      'may not delete every topic from 10.0.0.1',
    ],
  )
})

test('an access check follows the brokers’ ACL rules, and gives the reason for its result', () => {
  assert.deepEqual(ask(view(acl({})), 'READ'), {
    isAllowed: true,
    because: 'User:anna may read topic orders',
  })
  assert.ok(ask(view(acl({})), 'DESCRIBE').isAllowed, 'reading includes seeing')
  assert.ok(!ask(view(acl({})), 'WRITE').isAllowed)
  const ban = acl({ principal: 'User:*', resourceName: '*', operation: 'READ', permissionType: 'DENY' })
  assert.ok(!ask(view(acl({}), ban), 'READ').isAllowed, 'a ban wins')
  assert.ok(ask(view(ban), 'READ', 'orders', 'User:admin').isAllowed, 'super users may do everything')
  assert.ok(!ask(view(), 'READ').isAllowed)
  assert.ok(ask({ ...view(), allowsUnlisted: true }, 'READ').isAllowed)
  assert.ok(ask({ ...view(), isEnforced: false }, 'READ').isAllowed)
})

test('the ACLs suggested for a stream application cover its input and internal topics, and no other topics', () => {
  const granted = view(...aclsFor('streams', { principal: anna, topic: 'shop-*', id: 'totals' }))
  for (const topic of ['shop-orders', 'totals-counts-changelog'])
    for (const operation of ['READ', 'WRITE'] as const) assert.ok(ask(granted, operation, topic).isAllowed)
  assert.ok(ask(granted, 'CREATE', 'totals-counts-changelog').isAllowed)
  assert.ok(!ask(granted, 'READ', 'salaries').isAllowed)
})

test('a grant takes lists and stray spaces, and refuses names that no client can match', () => {
  const grant = (topic: string, user = 'dave ') => ({ principal: principalOf(user), topic, id: '' })
  assert.deepEqual(
    aclsFor('producer', grant('customers, orders ,shop-*')).map(
      acl => `${acl.principal} ${acl.resourceName}`,
    ),
    ['User:dave customers', 'User:dave orders', 'User:dave shop-'],
  )
  for (const user of ['CN=dave,O=shop', 'spiffe://shop/web', 'user: dave', '*'])
    assert.equal(grantProblem(grant('*', user)), null, user)
  assert.equal(principalOf('spiffe://shop/web'), 'User:spiffe://shop/web')
  for (const wrong of [grant('*-logs'), grant('a b'), grant('orders', 'ann,bob'), grant('orders', 'team-*')])
    assert.notEqual(grantProblem(wrong), null, JSON.stringify(wrong))
  const [acl] = aclsFor('producer', grant('orders'))
  const wrongs = [
    { resourceName: 'orders ' },
    { resourceName: 'a,b' },
    { resourceName: '*-logs' },
    { principal: 'User:dave ' },
  ]
  for (const wrong of wrongs) {
    const acls = [{ ...acl, ...wrong }]
    assert.deepEqual(
      [newAcls.safeParse({ acls }).success, aclList.safeParse({ acls }).success],
      [false, true],
    )
  }
  assert.ok(newAcls.safeParse({ acls: [acl] }).success)
})
