// Tests with a real server that has users. Set APACHE_ZOOKEEPER_CLASSPATH to use Apache's.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Processes } from '../../test-support/src/quorum-processes.ts'
import { errorCode, ZooKeeperError } from '../src/index.ts'

let ensemble: Processes
before(async () => {
  const users = 'user_anna="secret" user_bert="geheim"'
  const jaas = `Server { org.apache.zookeeper.server.auth.DigestLoginModule required ${users}; };`
  ensemble = await Processes.start(1, { jaas })
})
after(() => ensemble[Symbol.asyncDispose]())

const codeOf = (error: unknown) => (error instanceof ZooKeeperError ? error.code : error)

test('a client that authenticates owns the znodes that it creates, even after it has reconnected', async () => {
  await using anna = await ensemble.client({ sasl: { username: 'anna', password: 'secret' } })
  const acl = [{ perms: 31, id: { scheme: 'auth', id: '' } }]
  await anna.create('/hers', 'x', { acl })
  assert.deepEqual((await anna.getAcl('/hers')).acl, [{ perms: 31, id: { scheme: 'sasl', id: 'anna' } }])
  await using bert = await ensemble.client({ sasl: { username: 'bert', password: 'geheim' } })
  await assert.rejects(bert.getData('/hers'), error => codeOf(error) === errorCode.NOAUTH)
  await ensemble.restart([1])
  await anna.connected(20_000)
  assert.equal((await anna.getData('/hers')).data?.toString(), 'x')
})

test('a client with a wrong password gets the reason, and does not retry', async () => {
  const sasl = { username: 'anna', password: 'guess' }
  await assert.rejects(ensemble.client({ sasl }), (error: Error) => {
    assert.equal(codeOf(error), errorCode.AUTHFAILED)
    assert.match(
      error.message,
      /127\.0\.0\.1:\d+: cannot authenticate as anna: the server rejected the credentials \(AUTHFAILED\)/,
    )
    assert.doesNotMatch(error.stack ?? '', /guess/)
    return true
  })
})
