import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parsePrincipalMapping } from '../../src/security/principal-mapping.ts'

test('rules convert the names in certificates to user names', () => {
  const check = (rules: string, name: string, user: string | null) =>
    assert.equal(parsePrincipalMapping(rules)(name), user, rules)
  check('DEFAULT', 'CN=App,O=Example', 'CN=App,O=Example')
  check('RULE:^CN=(.*?),O=Example$/$1/,DEFAULT', 'CN=App,O=Example', 'App')
  check('RULE:^CN=(.*?),.*$/$1@x/L, DEFAULT', 'CN=App,O=Example', 'app@x')
  check('RULE:^CN=(.*?),.*$/$1/U', 'CN=App,O=Example', 'APP')
  check('RULE:^CN=(.*?),OU=Ops.*$/$1/', 'CN=App,O=Example', null)
  // A rule must match the whole name. Otherwise a part of someone else's name would suffice.
  check('RULE:CN=admin/admin/,DEFAULT', 'CN=admin2', 'CN=admin2')
  assert.throws(() => parsePrincipalMapping('RULE:^CN=(.*)'), /is not a list of/)
})
