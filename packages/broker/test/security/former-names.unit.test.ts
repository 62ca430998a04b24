// Certificates with an e-mail address, a street or a serial number had other names before release 0.4.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createLog, silentLog } from '@vivarium/platform'
import { FormerNames } from '@vivarium/platform/internal'
import type { AclEntry } from '../../src/security/acls/acl.ts'
import { AclSet } from '../../src/security/acls/acl-set.ts'
import { writeAcls } from '../../src/security/acls/acl-znodes.ts'
import { Authorizer } from '../../src/security/acls/authorizer.ts'
import { parseFormerMapping, parsePrincipalMapping } from '../../src/security/principal-mapping.ts'
import { Quotas } from '../../src/security/quotas/quotas.ts'

const client = { principal: 'User:new', formerPrincipal: 'User:old' }

function formerNamesWith(isEnabled: boolean) {
  const warnings: string[] = []
  const log = createLog({
    layout: ({ message }) => message,
    sink: line => warnings.push(line),
    wallMs: () => 0,
  })
  return { formerNames: new FormerNames(isEnabled, log), warnings }
}

/** Each rule is such as `Allow new` or `super old`. */
async function decide(rules: string[], isEnabled = true) {
  const named = (kinds: RegExp) => rules.map(rule => rule.split(' ')).filter(([kind]) => kinds.test(kind!))
  const entries = named(/Allow|Deny/).map(
    ([permissionType, name]) =>
      ({ permissionType, principal: `User:${name}`, host: '*', operation: 'Read' }) as AclEntry,
  )
  const zookeeper = {
    read: async () => ({ data: Buffer.from(writeAcls(entries)), stat: { version: 0 } }),
    setData: async () => {},
    delete: async () => {},
    create: async () => {},
  }
  const { formerNames, warnings } = formerNamesWith(isEnabled)
  const superUsers = new Set(named(/super/).map(([, name]) => `User:${name}`))
  const authorizer = new Authorizer({ zookeeper, log: silentLog } as never, {
    superUsers,
    allowsWithoutAcl: false,
    formerNames,
  })
  await authorizer.change({ type: 'Topic', name: 'orders', patternType: 'Literal' }, () => entries)
  const isAllowed = authorizer.isAllowed({
    ...client,
    host: 'h',
    operation: 'Read',
    type: 'Topic',
    name: 'orders',
  })
  return isAllowed ? (warnings.length > 0 ? 'allowed with a warning' : 'allowed') : 'denied'
}

test('the former name of a certificate grants access, with a warning if it alone does', async () => {
  assert.equal(await decide(['Allow new', 'Allow old']), 'allowed')
  for (const rule of ['Allow old', 'super old']) {
    assert.equal(await decide([rule]), 'allowed with a warning')
    assert.equal(await decide([rule], false), 'denied')
  }
})

test('a Deny under either name holds, even if former names are turned off', async () => {
  for (const isEnabled of [true, false])
    for (const rules of [
      ['Allow new', 'Deny old'],
      ['Allow old', 'Deny new'],
      ['Allow *', 'Deny new'],
    ])
      assert.equal(await decide(rules, isEnabled), 'denied')
})

test('a quota under the former name applies, unless the present name has one', () => {
  const limitWith = (rates: Record<string, string>) => {
    const texts = Object.entries(rates).map(([user, rate]) => [
      `users/${user}`,
      new Map([['consumer_byte_rate', rate]]),
    ])
    const configs = {
      onClientChange: (changed: () => void) => (onChange = changed),
      clientTexts: () => texts,
    }
    const values = { 'quota.window.num': 2, 'quota.window.size.seconds': 1 }
    let onChange = () => {}
    const quotas = new Quotas({ configs, settings: { values } } as never, formerNamesWith(true).formerNames)
    onChange()
    return quotas.maxResponseBytes(client, 'app')
  }
  assert.equal(limitWith({ old: '10', '<default>': '30' }), 10)
  assert.equal(limitWith({ old: '10', new: '20' }), 20)
})

test('a mapping rule gives Java’s result, and its former result is the former name', () => {
  const namesBy = (rule: string) =>
    [parsePrincipalMapping, parseFormerMapping].map(parse => parse(rule)('CN=a'))
  assert.deepEqual(namesBy('RULE:^CN=(.*)$/$1\\@b/'), ['a@b', 'a\\@b'])
  assert.deepEqual(namesBy('RULE:.*/all/'), ['allall', 'all'])
  assert.deepEqual(namesBy('RULE:(?i)^cn\\=(.*)$/$1/U'), ['A', null])
})

test('a Deny holds under both Java’s and the former spelling of an IPv6 address', () => {
  const access = { principal: 'User:a', operation: 'Read', type: 'Topic', name: 't' } as const
  for (const host of ['fd00:0:0:0:0:0:0:2', 'fd00::2']) {
    const acls = new AclSet()
    acls.set({ ...access, patternType: 'Literal' }, [
      { ...access, host: '*', permissionType: 'Allow' },
      { ...access, host, permissionType: 'Deny' },
    ])
    assert.equal(acls.isAllowed({ ...access, host: 'fd00::2' }), false)
  }
})

test('a mapping rule in JavaScript’s dialect is refused, instead of giving all clients one name', () => {
  assert.throws(() => parsePrincipalMapping('RULE:^CN=(?<user>.*)$/$<user>/'), /the replacement \$<user>/)
  assert.throws(() => parsePrincipalMapping('RULE:^CN=([^[]*)$/$1/'), /the regular expression/)
  assert.equal(parsePrincipalMapping('RULE:^CN=(?<user>.*)$/$' + '{user}/')('CN=anna'), 'anna')
})

test('text within a value cannot pose as an attribute of the former name', () => {
  const byCommonName = parseFormerMapping('RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L')
  assert.equal(byCommonName('CN=eve,OU=CN=admin'), 'eve')
  assert.equal(byCommonName('CN=eve,emailAddress=a\\,cn=admin@example.com'), 'eve')
  assert.equal(byCommonName('OU=CN=admin'), null)
  assert.equal(parseFormerMapping('DEFAULT')('CN=CN=a+OU=b'), 'CN=CN=a+OU=b')
  assert.equal(parseFormerMapping('RULE:^CN=svc=(.*)$/$1/')('CN=svc=billing'), 'billing')
})
