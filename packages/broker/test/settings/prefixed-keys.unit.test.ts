import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseProperties } from '@vivarium/platform'
import { admissionRules } from '../../src/security/admission-rules.ts'
import { ListenerTexts } from '../../src/security/listener-settings.ts'
import { applyDynamicConfig } from '../../src/settings/live-settings.ts'
import { checkSettings } from '../../src/settings.ts'

const read = (...lines: string[]) =>
  checkSettings('file', parseProperties(['zookeeper.connect=a:1,b:1/kafka', ...lines].join('\n'), 'file'))
const own = 'listener.name.plaintext.'

test('security settings take effect under the prefix of a listener or of its mechanism', () => {
  const settings = read(
    `${own}ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/`,
    `${own}ssl.client.auth=REQUIRED`,
    `${own}sasl.server.max.receive.size=1000`,
    `${own}connections.max.reauth.ms=9000`,
    `${own}plain.connections.max.reauth.ms=5000`,
    `${own}oauthbearer.sasl.oauthbearer.expected.audience=billing`,
  )
  assert.deepEqual(settings.warnings, [])
  const texts = new ListenerTexts('PLAINTEXT', settings)
  const { mapping, formerMapping, ...rest } = admissionRules(texts, ['PLAIN', 'GSSAPI'])
  assert.equal(mapping('CN=anna'), 'anna')
  assert.equal(formerMapping('CN=anna'), 'anna')
  const maxReauthMs = new Map(Object.entries({ PLAIN: 5000, GSSAPI: 9000 }))
  assert.deepEqual(rest, { clientAuth: 'required', maxFrameBytes: 1000, maxReauthMs })
  assert.equal(texts.get('sasl.oauthbearer.expected.audience'), 'billing')
})

test('a prefixed key without effect causes a warning', () => {
  const keys = [
    `${own}ssl.client.aut`,
    `${own}sasl.jaas.config`,
    'listener.name.PLAINTEXT.ssl.client.auth',
    'authorizer.zookeeper.session.timeout.ms',
  ]
  for (const key of keys)
    assert.match(read(`${key}=1`).warnings.join(), new RegExp(`^file:2: ${key} has no effect: `))
  assert.match(read(`${own}ssl.client.auth=true`).warnings.join(), /does not require certificates/)
})

test('a broker refuses policies that it cannot enforce, and ACLs in another ensemble', () => {
  for (const kind of ['create.topic', 'alter.config'])
    assert.throws(() => read(`${kind}.policy.class.name=a.Policy`), /restricts changes/)
  const authorizer = 'authorizer.class.name=kafka.security.authorizer.AclAuthorizer'
  read(authorizer, 'authorizer.zookeeper.url=b:1,a:1/kafka')
  assert.throws(
    () => read(authorizer, 'authorizer.zookeeper.url=a:1,b:1/acls'),
    /differs from zookeeper\.connect/,
  )
})

test('a reference that another broker has stored in ZooKeeper does not become a value', () => {
  const settings = read()
  const key = `${own}ssl.keystore.location`
  const stored = new Map(Object.entries({ 'config.providers': 'env', [key]: `\${env:STORE}` }))
  assert.match(
    applyDynamicConfig(settings, { own: stored, shared: new Map() }).join(),
    /refers to a config provider/,
  )
  assert.equal(settings.stored.own.get(key), undefined)
})

test('ssl.client.auth without a prefix causes a warning only where it differs from Apache Kafka', () => {
  const listeners = 'listeners=PLAINTEXT://a:1,SSL://a:2,SASL_SSL://a:3'
  assert.match(
    read(listeners, 'ssl.client.auth=required').warnings.join('\n'),
    /^file:3: .* listener SASL_SSL, .* set listener.name.sasl_ssl.ssl.client.auth=none .*$/,
  )
  const decided = 'listener.name.sasl_ssl.ssl.client.auth=required'
  assert.deepEqual(read(listeners, 'ssl.client.auth=required', decided).warnings, [])
  assert.deepEqual(read(listeners, 'ssl.client.auth=none').warnings, [])
})
