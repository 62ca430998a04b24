import assert from 'node:assert/strict'
import { pbkdf2Sync } from 'node:crypto'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import {
  plainServer,
  type Sasl,
  type SaslServerExchange,
  ScramServer,
  saslLogin,
  scramCredential,
} from '../src/index.ts'
import { defaultRefreshOptions, refreshTime } from '../src/sasl/oauth-tokens.ts'

const mechanism = 'SCRAM-SHA-256'
const salt = Buffer.from('salt')
const credential = scramCredential(mechanism, pbkdf2Sync('secret', salt, 4096, 32, 'sha256'), salt, 4096)

function scram(): ScramServer {
  return new ScramServer({
    mechanism,
    nonce: 'fromServer',
    credentialOf: name => ({ credential, user: name === 'an=n,a' ? name : null }),
  })
}

/** Runs the client's side of an authentication, after `change` has altered its messages and the replies. */
async function logIn(
  server: SaslServerExchange,
  sasl: Partial<Sasl> = {},
  change: { message?: (text: string) => string; reply?: (text: string) => string } = {},
): Promise<string> {
  let user: string | null = null
  const own = { mechanism, username: 'an=n,a', password: 'secret', ...sasl } as Sasl
  try {
    await saslLogin(own, async message => {
      const step = await server.take(Buffer.from(change.message?.(String(message)) ?? message))
      if ('refused' in step) throw new Error(step.refused)
      user = step.user
      return Buffer.from(change.reply?.(String(step.reply)) ?? step.reply)
    })
  } catch (error) {
    return (error as Error).message
  }
  return `logged in as ${user}`
}

test('SCRAM authentication proves that both sides know the password', async () => {
  assert.equal(await logIn(scram()), 'logged in as an=n,a')
  assert.match(await logIn(scram(), { password: 'wrong' }), /invalid credentials/)
  assert.match(await logIn(scram(), { username: 'stranger' }), /invalid credentials/)
  const forged = { reply: (text: string) => text.replace(/^v=./, start => (start === 'v=A' ? 'v=B' : 'v=A')) }
  assert.match(await logIn(scram(), {}, forged), /signature is invalid/)
})

// CVE-2024-56128: the last message's nonce was not compared.
test('a SCRAM server rejects messages from another exchange', async () => {
  const change = (from: RegExp, to: string) => ({ message: (text: string) => text.replace(from, to) })
  assert.match(
    await logIn(scram(), {}, change(/fromServer,p=/, 'ofBefore,p=')),
    /last SCRAM message is invalid/,
  )
  assert.match(
    await logIn(scram(), {}, change(/,r=.*fromServer,p=/, ',r=fromServer,p=')),
    /last SCRAM message/,
  )
  assert.match(await logIn(scram(), {}, change(/^c=biws/, 'c=eSws')), /last SCRAM message is invalid/)
  assert.match(await logIn(scram(), {}, change(/^n,,/, 'p=tls-unique,,')), /first SCRAM message is invalid/)
})

test('a client rejects a server that repeats its nonce, or asks for too many iterations', async () => {
  const reply = (from: RegExp, to: string) => ({ reply: (text: string) => text.replace(from, to) })
  assert.match(await logIn(scram(), {}, reply(/fromServer/, '')), /invalid SCRAM challenge/)
  assert.match(await logIn(scram(), {}, reply(/i=4096/, 'i=999999999')), /999999999 SCRAM iterations/)
})

test('a client rejects a server that asks for too few iterations', async () => {
  const weak = { reply: (text: string) => text.replace(/i=4096/, 'i=4095') }
  assert.match(await logIn(scram(), {}, weak), /4095 SCRAM iterations; the allowed range is 4096 to/)
})

// Listing topics seemed to work then, and found none.
test('a rejected OAuth token fails the authentication, although the first reply of Apache’s brokers has no error code', async () => {
  const sent: string[] = []
  const login = saslLogin({ mechanism: 'OAUTHBEARER', token: () => 'old' }, async message => {
    sent.push(String(message))
    if (sent.length === 1) return Buffer.from('{"status":"invalid_token"}')
    throw new Error('SASL_AUTHENTICATION_FAILED')
  })
  await assert.rejects(login, /SASL_AUTHENTICATION_FAILED/)
  assert.deepEqual(sent, ['n,,\x01auth=Bearer old\x01\x01', '\x01'])
})

// CVE-2017-12610: users could log in as others.
test('a user cannot authenticate as another one', async () => {
  const as = { message: (text: string) => text.replace(/^n,,/, 'n,a=admin,') }
  assert.match(await logIn(scram(), {}, as), /different from username/)
  const plain = plainServer(user => (user === 'anna' ? 'secret' : null))
  const take = (text: string) => JSON.stringify(plain.take(Buffer.from(text)))
  assert.match(take('\0anna\0secret'), /"user":"anna"/)
  assert.match(take('anna\0anna\0secret'), /"user":"anna"/)
  assert.match(take('admin\0anna\0secret'), /different from username/)
  for (const wrong of ['\0anna\0secre', '\0anna\0', '\0\0', '', '\0anna\0secret\0', '\0constructor\0x'])
    assert.match(take(wrong), /refused/, JSON.stringify(wrong))
})

test('a password with an umlaut is accepted, even if Java has read it from a UTF-8 file as Latin-1', () => {
  const isRefused = (password: string) =>
    'refused' in plainServer(() => 'schön').take(Buffer.from(`\0anna\0${password}`))
  assert.deepEqual(['schön', 'schÃ¶n', 'schon', 'sch'].map(isRefused), [false, false, true, true])
})

test('malformed SASL messages are rejected, whatever they contain', async () => {
  const property = fc.property(fc.uint8Array({ maxLength: 200 }), fc.string(), (bytes, text) => {
    for (const message of [Buffer.from(bytes), Buffer.from(`n,,n=a,r=${text}`), Buffer.from(text)]) {
      assert.ok('refused' in plainServer(() => null).take(message))
      const server = scram()
      if (!('refused' in server.take(message))) assert.ok('refused' in server.take(message))
    }
  })
  await fc.assert(property, { numRuns: 2_000 })
})

test('an OAuth token is refreshed before it expires, as sasl.login.refresh.* say', () => {
  const minutes = (untilMinute: number, chance = 0) =>
    Math.round(refreshTime(0, untilMinute * 60_000, defaultRefreshOptions, chance) / 60_000)
  assert.equal(minutes(60), 48)
  assert.equal(minutes(60, 1), 51)
  assert.equal(minutes(10), 5, 'five minutes before the end')
  assert.equal(minutes(5), 4, 'too short for the limits, which do not count then')
})
