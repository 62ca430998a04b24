import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createLog } from '@vivarium/platform'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { ManualClock } from '../../../test-support/src/embedded-server.ts'
import { oauthServer } from '../../src/security/oauth-bearer.ts'
import { ProviderKeys } from '../../src/security/provider-keys.ts'

const hourMs = 3_600_000

async function signer(kid: string) {
  const { privateKey, publicKey } = await generateKeyPair('ES256')
  const token = await new SignJWT({ sub: 'anna' })
    .setProtectedHeader({ alg: 'ES256', kid })
    .setExpirationTime('1h')
    .sign(privateKey)
  return {
    token,
    answer: { status: 200, body: JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid }] }) },
  }
}
const [old, rotated] = [await signer('old'), await signer('rotated')]

function listener() {
  const clock = new ManualClock()
  const lines: string[] = []
  const log = createLog({
    layout: ({ level, message }) => `${level} ${message}`,
    sink: line => lines.push(line),
    wallMs: () => 0,
  })
  const provider = { requests: 0, answer: async () => old.answer }
  const get = () => {
    provider.requests++
    return provider.answer()
  }
  const keys = new ProviderKeys({ url: 'https://provider', refreshMs: hourMs, get }, { clock, log }).find
  const logIn = async ({ token }: typeof old) => {
    const rules = { keys, issuer: null, audiences: [], clockSkewSeconds: 0, userField: 'sub' }
    const step = await oauthServer(rules, Date.now).take(Buffer.from(`n,,\x01auth=Bearer ${token}\x01\x01`))
    return 'refused' in step ? step.refused : step.user!
  }
  return { clock, lines, provider, logIn }
}

for (const [cause, answer] of [
  ['status 503', async () => ({ status: 503, body: '' })],
  ['not a JSON Web Key Set', async () => ({ status: 200, body: '<html>' })],
  ['ECONNREFUSED', () => Promise.reject(new Error('connect ECONNREFUSED'))],
] as const)
  test(`the last keys stay in use, with one warning, while their refresh fails: ${cause}`, async () => {
    const { clock, lines, provider, logIn } = listener()
    assert.equal(await logIn(old), 'anna')
    provider.answer = answer
    for (const ms of [hourMs, 0, hourMs]) {
      clock.elapse(ms)
      assert.equal(await logIn(old), 'anna')
    }
    assert.equal(provider.requests, 3)
    await assert.rejects(logIn(rotated), /keys cannot be fetched/)
    assert.equal(lines.length, 1)
    assert.match(lines[0]!, new RegExp(`^warn .*https://provider, so the last keys stay in use: .*${cause}`))
    provider.answer = async () => rotated.answer
    assert.equal(await logIn(rotated), 'anna')
    assert.match(await logIn(old), /unknown key/)
  })

test('a provider that hangs delays a login by one second at most', async () => {
  const { clock, provider, logIn } = listener()
  await logIn(old)
  const asked = Promise.withResolvers<void>()
  provider.answer = () => new Promise(() => asked.resolve())
  clock.elapse(hourMs)
  const login = logIn(old)
  await asked.promise
  clock.elapse(1_000)
  assert.deepEqual([await login, await logIn(old), provider.requests], ['anna', 'anna', 2])
})

test('a rotated key is found 30 s after the last fetch, and a withdrawn key is gone when the keys are due', async () => {
  const { clock, provider, logIn } = listener()
  await logIn(old)
  provider.answer = async () => rotated.answer
  assert.match(await logIn(rotated), /unknown key/)
  assert.equal(provider.requests, 1)
  clock.elapse(30_000)
  assert.equal(await logIn(rotated), 'anna')
  provider.answer = async () => old.answer
  clock.elapse(hourMs)
  assert.match(await logIn(rotated), /unknown key/)
})

test('without any keys, no token is accepted or refused, and the next login asks again', async () => {
  const { lines, provider, logIn } = listener()
  provider.answer = async () => ({ status: 404, body: '' })
  await assert.rejects(logIn(old), /keys cannot be fetched/)
  assert.match(lines.join(), /no token is accepted: it answered with status 404/)
  provider.answer = async () => old.answer
  assert.equal(await logIn(old), 'anna')
})
