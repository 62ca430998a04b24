import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../../test-support/src/fast-check.ts'
import type { AclEntry, Operation, ResourcePattern } from '../../src/security/acls/acl.ts'
import { AclSet } from '../../src/security/acls/acl-set.ts'
import { readAcls, writeAcls } from '../../src/security/acls/acl-znodes.ts'

/** Reads `Allow User:anna Read`, for the host `*`. */
function entry(text: string): AclEntry {
  const [permissionType, principal, operation, host = '*'] = text.split(' ')
  return { permissionType, principal, operation, host } as AclEntry
}

/** `acls`: entries by pattern, where `orders*` stands for the prefix `orders`. */
function check(acls: Record<string, string[]>, question: string, expected: boolean | null): void {
  const set = new AclSet()
  for (const [name, entries] of Object.entries(acls)) {
    const isPrefix = name.endsWith('*') && name !== '*'
    const pattern = { type: 'Topic', name: isPrefix ? name.slice(0, -1) : name } as const
    set.set({ ...pattern, patternType: isPrefix ? 'Prefixed' : 'Literal' }, entries.map(entry))
  }
  const [user, operation, name] = question.split(' ')
  const asked = {
    principal: `User:${user}`,
    operation: operation as Operation,
    host: '10.0.0.1',
    type: 'Topic',
    name: name!,
  } as const
  assert.equal(set.isAllowed(asked), expected, question)
}

test('ACLs decide as in Kafka', () => {
  const anna = 'Allow User:anna'
  check({}, 'anna Read orders', null)
  check({ other: [`${anna} Read`] }, 'anna Read orders', null)
  check({ orders: [`${anna} Read`] }, 'anna Read orders', true)
  check({ orders: [`${anna} Read`] }, 'ben Read orders', false)
  check({ orders: [`${anna} Read`] }, 'anna Write orders', false)
  check({ orders: [`${anna} All`] }, 'anna Write orders', true)
  check({ orders: ['Allow User:* Read'] }, 'ben Read orders', true)
  check({ '*': [`${anna} Read`] }, 'anna Read orders', true)
  check({ 'ord*': [`${anna} Read`] }, 'anna Read orders', true)
  check({ 'ord*': [`${anna} Read`] }, 'anna Read or', null)
  check({ orders: [`${anna} Read 10.0.0.1`] }, 'anna Read orders', true)
  check({ orders: [`${anna} Read 10.0.0.2`] }, 'anna Read orders', false)
})

test('permission to read, write, delete or alter a resource includes permission to describe it', () => {
  for (const operation of ['Read', 'Write', 'Delete', 'Alter'])
    check({ orders: [`Allow User:anna ${operation}`] }, 'anna Describe orders', true)
  check({ orders: ['Allow User:anna AlterConfigs'] }, 'anna DescribeConfigs orders', true)
  check({ orders: ['Allow User:anna Create'] }, 'anna Describe orders', false)
})

test('a Deny wins over every Allow, but forbids only what it names', () => {
  check({ orders: ['Allow User:anna All'], '*': ['Deny User:* Write'] }, 'anna Write orders', false)
  check({ orders: ['Allow User:anna All'], 'o*': ['Deny User:anna All'] }, 'anna Read orders', false)
  check({ orders: ['Allow User:anna All', 'Deny User:anna Read'] }, 'anna Describe orders', true)
})

test('a Deny for all topics rejects requests that need access to any topic, even if topics without ACLs are open to everybody', () => {
  const set = new AclSet()
  const anna = { principal: 'User:anna', host: 'h', operation: 'Write', type: 'Topic' } as const
  set.set({ type: 'Topic', name: 'orders', patternType: 'Literal' }, [entry('Deny User:anna Write')])
  assert.equal(set.isDeniedEverywhere(anna), false)
  set.set({ type: 'Topic', name: '*', patternType: 'Literal' }, [entry('Deny User:anna Write')])
  assert.equal(set.isDeniedEverywhere(anna), true)
  assert.equal(set.isDeniedEverywhere({ ...anna, operation: 'Read' }), false)
  assert.equal(set.isDeniedEverywhere({ ...anna, type: 'Group' }), false)
})

// CVE-2024-27309: removing one ACL made the others of its resource ineffective.
test('after any changes, the remaining ACLs decide', async () => {
  const pattern = fc.record<ResourcePattern>({
    type: fc.constant('Topic'),
    name: fc.constantFrom('a', 'ab', '*', '__proto__'),
    patternType: fc.constantFrom('Literal', 'Prefixed'),
  })
  const entries = fc.array(
    fc.constantFrom('Allow User:u Read', 'Deny User:u Read', 'Allow User:v All').map(entry),
    { maxLength: 2 },
  )
  const question = { principal: 'User:u', host: 'h', operation: 'Read', type: 'Topic' } as const
  await fc.assert(
    fc.property(fc.array(fc.tuple(pattern, entries), { maxLength: 12 }), changes => {
      const changed = new AclSet()
      for (const [one, acls] of changes) changed.set(one, acls)
      const fresh = new AclSet()
      for (const [one, acls] of changed.all()) fresh.set(one, acls)
      for (const name of ['a', 'ab', 'b', '__proto__']) {
        const last = new Map(
          changes.map(([one, acls]) => [`${one.patternType} ${one.name}`, [one, acls] as const]),
        )
        const matching = [...last.values()].filter(([one]) =>
          one.patternType === 'Prefixed' ? name.startsWith(one.name) : one.name === name || one.name === '*',
        )
        const all = matching.flatMap(([, acls]) => acls)
        const isDenied = all.some(acl => acl.permissionType === 'Deny')
        const isGranted = all.some(acl => acl.permissionType === 'Allow' && acl.principal === 'User:u')
        const expected = all.length === 0 ? null : isGranted && !isDenied
        assert.equal(changed.isAllowed({ ...question, name }), expected)
        assert.equal(fresh.isAllowed({ ...question, name }), expected)
      }
    }),
  )
})

test('ACLs are stored in Kafka’s format, and unknown ones are not dropped', () => {
  const acls = [entry('Allow User:anna Read')]
  const json =
    '{"version":1,"acls":[{"principal":"User:anna","permissionType":"Allow","operation":"Read","host":"*"}]}'
  assert.equal(writeAcls(acls), json)
  assert.deepEqual(readAcls('/kafka-acl/Topic/a', Buffer.from(json)), acls)
  assert.throws(() => readAcls('/a', Buffer.from(json.replace('Read', 'Dance'))), /invalid entry/)
  assert.throws(() => readAcls('/a', Buffer.from(json.replace('1', '2'))), /version 1/)
})

test('after any changes, the lookup of prefixes decides as a scan of all patterns does', async () => {
  const name = fc.string({ unit: fc.constantFrom('a', 'b', ':', '*', '😀'), maxLength: 3 })
  const type = fc.constantFrom('Topic' as const, 'Group' as const)
  const permissions = fc.subarray(['Allow', 'Deny'])
  const changes = fc.array(fc.tuple(type, name, permissions), { maxLength: 30 })
  await fc.assert(
    fc.property(changes, type, name, (changes, type, name) => {
      const set = new AclSet()
      for (const [type, name, permissions] of changes)
        set.set(
          { type, name, patternType: 'Prefixed' },
          permissions.map(each => entry(`${each} User:anna Read`)),
        )
      const found = [...set.all()]
        .filter(([pattern]) => pattern.type === type && name.startsWith(pattern.name))
        .flatMap(([, entries]) => entries.map(({ permissionType }) => permissionType))
      const asked = { principal: 'User:anna', operation: 'Read', host: '10.0.0.1', type, name } as const
      assert.equal(set.isAllowed(asked), found.length === 0 ? null : !found.includes('Deny'))
    }),
  )
})

test('every prefix of a name applies, and a decision does not go through the other prefixes', t => {
  const anna = 'Allow User:anna Read'
  check({ 'o*': [anna], 'orders*': ['Deny User:anna Read'] }, 'anna Read orders', false)
  check({ 'o*': [anna], 'orders-*': ['Deny User:anna Read'] }, 'anna Read orders', true)
  const set = new AclSet()
  for (let team = 0; team < 2_000; team++)
    set.set({ type: 'Topic', name: `team-${team}.`, patternType: 'Prefixed' }, [entry(anna)])
  set.set({ type: 'Topic', name: 'team-1001.', patternType: 'Prefixed' }, [])
  const asked = { principal: 'User:anna', operation: 'Read', host: '10.0.0.1', type: 'Topic' } as const
  const scans = t.mock.method(String.prototype, 'startsWith')
  const answers = ['team-1000.orders', 'team-1001.orders'].map(name => set.isAllowed({ ...asked, name }))
  scans.mock.restore()
  assert.deepEqual([answers, scans.mock.callCount()], [[true, null], 0])
})
