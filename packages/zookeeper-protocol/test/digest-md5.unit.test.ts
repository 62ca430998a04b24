import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { DigestClient, DigestError, DigestServer, digestServices } from '../src/index.ts'

const anna = { username: 'anna', password: 'secret' }

function server(nonce = 'server-nonce'): DigestServer {
  return new DigestServer(digestServices.client, nonce, user => (user === 'anna' ? 'secret' : null))
}

/** Returns the server's reply to the client's response, which `change` alters in transit. */
function logIn(change: (response: string) => string, credentials = anna): ReturnType<DigestServer['take']> {
  const asked = server()
  const challenge = asked.take(Buffer.alloc(0))
  assert.ok('reply' in challenge)
  const response = new DigestClient(digestServices.client, credentials, 'cnonce').take(challenge.reply)!
  return asked.take(Buffer.from(change(response.toString())))
}

test('the example of RFC 2831 has the same proofs', () => {
  const chris = { username: 'chris', password: 'secret' }
  const service = { protocol: 'imap', server: 'elwood.innosoft.com' }
  const client = new DigestClient(service, chris, 'OA6MHXh6VqTrRk')
  const challenge =
    'realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",qop="auth",algorithm=md5-sess,charset=utf-8'
  assert.match(client.take(Buffer.from(challenge))!.toString(), /response=d388dad90d4bbd760a152321f2143af7,/)
  assert.equal(client.take(Buffer.from('rspauth=ea40f60335c427b5527b84dbabcdfffd')), null)
})

test('Java’s client can authenticate, even with non-Latin letters', () => {
  const logins = [
    ['anna', 'secret', 't6tcXJvdrpYANR000DZEfuhisMXjlJQlmQEbZp/l', '7b14f8495734461141f696eb60468e7f'],
    ['jörg', 'größe', 'Y23PYtOj86NkyOADRbc9oTOuVF8uMpq5Ze/cskyL', '69632b0bd7afd7ab748c0c8b139d0033'],
  ]
  for (const [user, password, cnonce, response] of logins) {
    const asked = new DigestServer(digestServices.client, 'n0nce', () => password!)
    asked.take(Buffer.alloc(0))
    const recorded = `charset=utf-8,username="${user}",realm="zk-sasl-md5",nonce="n0nce",nc=00000001,cnonce="${cnonce}",digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,response=${response},qop=auth,authzid="${user}"`
    const verdict = asked.take(Buffer.from(recorded))
    assert.ok('user' in verdict, JSON.stringify(verdict))
    assert.equal(verdict.user, user)
  }
})

test('a wrong password and an unknown user get the same reply', () => {
  const wrong = logIn(text => text, { username: 'anna', password: 'guess' })
  assert.deepEqual(wrong, { refused: 'unknown user or wrong password' })
  assert.deepEqual(
    logIn(text => text, { username: 'bob', password: 'secret' }),
    wrong,
  )
})

test('a response is valid only for its own exchange and user', () => {
  assert.ok('user' in logIn(text => text))
  const changes: Record<string, (text: string) => string> = {
    'nonce of another login': text => text.replace('server-nonce', 'older-nonce'),
    'sent a second time': text => text.replace('nc=00000001', 'nc=00000002'),
    'made for another service': text => text.replace('zookeeper/zk-sasl-md5', 'imap/example.com'),
    'other realm': text => text.replace('realm="zk-sasl-md5"', 'realm="elsewhere"'),
    // CVE-2017-12610 in Kafka: a user could impersonate another.
    'another user’s authorization id': text => `${text},authzid="super"`,
    'field given twice': text => `${text},username="super"`,
    'wish for encryption': text => text.replace('qop=auth', 'qop=auth-conf'),
    'no field at all': () => '',
    'too long': text => `${text},x=${'y'.repeat(5_000)}`,
  }
  for (const [name, change] of Object.entries(changes)) assert.ok('refused' in logIn(change), name)
})

test('a client notices a server that does not know the password', () => {
  const client = new DigestClient(digestServices.client, anna, 'cnonce')
  const challenge = server().take(Buffer.alloc(0))
  assert.ok('reply' in challenge)
  client.take(challenge.reply)
  assert.throws(() => client.take(Buffer.from(`rspauth=${'0'.repeat(32)}`)), DigestError)
  assert.throws(() => new DigestClient(digestServices.client, anna, 'c').take(null), DigestError)
})

test('every message is answered or rejected, even if it is invalid', async () => {
  const bytes = fc.oneof(
    fc.uint8Array({ maxLength: 6_000 }),
    fc.string({ maxLength: 200 }).map(text => Buffer.from(`username="anna",${text}`)),
  )
  const property = fc.property(bytes, input => {
    const asked = server()
    asked.take(Buffer.alloc(0))
    assert.ok('refused' in asked.take(Buffer.from(input)))
  })
  await fc.assert(property, { numRuns: 2_000 })
})
