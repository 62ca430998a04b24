import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseConnectString, readAccess } from '../src/index.ts'

test('servers are separated by commas or semicolons', () => {
  const hosts = [
    { host: 'a', port: 2181 },
    { host: '::1', port: 2182 },
  ]
  for (const text of ['a,[::1]:2182/kafka', 'a:2181; [::1]:2182/kafka'])
    assert.deepEqual(parseConnectString(text), { hosts, chroot: '/kafka' })
  assert.throws(() => parseConnectString('a:2181 b:2181'), /"a:2181 b:2181" .* is not host:port/)
})

test('the section Client may name any login module that has a user and a password', async () => {
  const properties = new Map([
    ['java.security.auth.login.config', { value: '/jaas.conf', where: 'KAFKA_OPTS' }],
  ])
  for (const module of [
    'kafka.common.security.plain.PlainLoginModule',
    'zookeeper.server.auth.DigestLoginModule',
  ]) {
    const file = `Client { org.apache.${module} required username="kafka" password="b=o;b"; };`
    const { sasl } = await readAccess(properties, async () => Buffer.from(file))
    assert.deepEqual(sasl, { username: 'kafka', password: 'b=o;b' })
  }
})
