import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  type Credentials,
  createRequest,
  DigestClient,
  decode,
  digestServices,
  encode,
  errorCode,
  getSaslRequest,
  opCode,
  permission,
  setSaslResponse,
} from '@vivarium/zookeeper-protocol'
import {
  type EmbeddedServer,
  startServer,
  temporaryFolder,
} from '../../../test-support/src/embedded-server.ts'
import { WireClient } from '../../../test-support/src/wire-client.ts'

const anna = { username: 'anna', password: 'secret' }
const users = `Server {
  org.apache.zookeeper.server.auth.DigestLoginModule required
    user_anna="secret" user_bert="geheim" user_root="canary-password";
};`

/** A server whose users may authenticate with SASL. */
async function withUsers(
  config: Record<string, string> = {},
  jaas = users,
): Promise<EmbeddedServer & AsyncDisposable> {
  const folder = await temporaryFolder()
  const file = join(folder.path, 'jaas.conf')
  await writeFile(file, jaas)
  try {
    const server = await startServer({
      folder: folder.path,
      config: { 'java.security.auth.login.config': file, ...config },
    })
    const dispose = async () => {
      await server.stop()
      await folder[Symbol.asyncDispose]()
    }
    return Object.assign(server, { [Symbol.asyncDispose]: dispose })
  } catch (error) {
    await folder[Symbol.asyncDispose]()
    throw error
  }
}

/** Returns the error code of the server's reply to the SASL exchange; 0 after a success. */
async function logIn(client: WireClient, credentials: Credentials): Promise<number> {
  const login = new DigestClient(digestServices.client, credentials, 'cnonce')
  for (let token: Buffer | null = Buffer.alloc(0); token !== null; ) {
    const { err, body } = await client.call(opCode.sasl, encode(getSaslRequest, { token }))
    if (err !== errorCode.OK) return err
    token = login.take(decode(setSaslResponse, body).token)
  }
  return errorCode.OK
}

async function createFor(client: WireClient, path: string, scheme: string, id: string): Promise<number> {
  const acl = [{ perms: permission.ALL, id: { scheme, id } }]
  return (await client.call(opCode.create, encode(createRequest, { path, data: null, acl, flags: 0 }))).err
}

test('only the SASL user of its ACL and super users can access a znode', async () => {
  await using zookeeper = await withUsers({ superUser: 'root' })
  const clients: WireClient[] = []
  for (const credentials of [
    anna,
    { username: 'bert', password: 'geheim' },
    { username: 'root', password: 'canary-password' },
  ]) {
    const client = await WireClient.connect(zookeeper.port)
    assert.equal(await logIn(client, credentials), errorCode.OK)
    clients.push(client)
  }
  const [owner, other, root] = clients as [WireClient, WireClient, WireClient]
  assert.equal(await createFor(owner, '/hers', 'auth', ''), errorCode.OK)
  assert.equal(await createFor(other, '/also-hers', 'sasl', 'anna'), errorCode.OK)
  for (const path of ['/hers', '/also-hers']) {
    assert.equal((await owner.get(path)).err, errorCode.OK)
    assert.equal((await other.get(path)).err, errorCode.NOAUTH)
    assert.equal((await root.get(path)).err, errorCode.OK)
  }
  for (const client of clients) await client[Symbol.asyncDispose]()
  assert.doesNotMatch(zookeeper.lines.join(''), /canary-password/, 'passwords are never logged')
})

test('a client with a wrong password gets an error and is disconnected, and the log names it', async () => {
  await using zookeeper = await withUsers()
  for (const credentials of [
    { username: 'anna', password: 'guess' },
    { username: 'nobody', password: 'secret' },
  ]) {
    await using client = await WireClient.connect(zookeeper.port)
    assert.equal(await logIn(client, credentials), errorCode.AUTHFAILED)
    await client.closed()
  }
  assert.match(
    zookeeper.lines.join(''),
    /Client \/127\.0\.0\.1:\d+ failed to SASL authenticate: unknown user or wrong password/,
  )
})

test('with allowSaslFailedClients, a client can continue unauthenticated after failed authentication', async () => {
  await using zookeeper = await withUsers({ allowSaslFailedClients: 'true' })
  await using client = await WireClient.connect(zookeeper.port)
  const token = Buffer.from('nonsense')
  const { err, body } = await client.call(opCode.sasl, encode(getSaslRequest, { token }))
  assert.deepEqual([err, decode(setSaslResponse, body).token], [errorCode.OK, null])
  assert.equal(await client.create('/open'), '/open')
  assert.equal(await createFor(client, '/own', 'auth', ''), errorCode.INVALIDACL)
})

for (const config of [
  { sessionRequireClientSASLAuth: 'true' },
  { 'enforce.auth.enabled': 'true', 'enforce.auth.schemes': 'sasl' },
]) {
  test(`with ${Object.keys(config)[0]}, a client must authenticate before any other request`, async () => {
    await using zookeeper = await withUsers({ ...config, allowSaslFailedClients: 'true' })
    const requests: [number, Buffer][] = [
      [opCode.getData, Buffer.from('0000000130'.padEnd(12, '0'), 'hex')],
      [opCode.ping, Buffer.alloc(0)],
      [opCode.setWatches, Buffer.alloc(20)],
      [opCode.closeSession, Buffer.alloc(0)],
    ]
    for (const [code, body] of requests) {
      await using stranger = await WireClient.connect(zookeeper.port)
      assert.equal((await stranger.call(code, body)).err, errorCode.SESSIONCLOSEDREQUIRESASLAUTH)
      await stranger.closed()
    }
    await using liar = await WireClient.connect(zookeeper.port)
    const wrong = { username: 'anna', password: 'guess' }
    assert.equal(await logIn(liar, wrong), errorCode.SESSIONCLOSEDREQUIRESASLAUTH)
    await liar.closed()
    await using digest = await WireClient.connect(zookeeper.port)
    assert.equal(await digest.authenticate('digest', 'anna:secret'), errorCode.OK, 'another scheme')
    assert.equal((await digest.call(opCode.ping)).err, errorCode.SESSIONCLOSEDREQUIRESASLAUTH)
    await using client = await WireClient.connect(zookeeper.port)
    assert.equal(await logIn(client, anna), errorCode.OK)
    assert.equal(await client.create('/n'), '/n')
  })
}

test('a server without users replies to a SASL request without a token, and refuses sasl in ACLs', async () => {
  await using zookeeper = await startServer()
  await using client = await WireClient.connect(zookeeper.port)
  const { err, body } = await client.call(opCode.sasl, encode(getSaslRequest, { token: Buffer.alloc(0) }))
  assert.deepEqual([err, decode(setSaslResponse, body).token], [errorCode.OK, null])
  assert.equal(await createFor(client, '/n', 'sasl', 'anna'), errorCode.INVALIDACL)
})

test('a server takes its users from a section with Kafka’s PlainLoginModule, too', async () => {
  const jaas = users.replace('zookeeper.server.auth.Digest', 'kafka.common.security.plain.Plain')
  await using server = await withUsers({ sessionRequireClientSASLAuth: 'true' }, jaas)
  await using client = await WireClient.connect(server.port)
  assert.equal(await logIn(client, anna), errorCode.OK)
})

test('a server does not start if its settings require security that it lacks', async () => {
  const section = (text: string) => `Server { ${text} };`
  const digest = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
  const starts: [string, Record<string, string>, RegExp][] = [
    [
      section('com.sun.security.auth.module.Krb5LoginModule required;'),
      {},
      /section Server .* has no keytab/,
    ],
    [section(`${digest};`), {}, /section Server .* names no user/],
    [section(digest), {}, /jaas\.conf cannot be used/],
    ['', { 'sasl.serverconfig': 'Users' }, /section Users .* is missing/],
    ['', { sessionRequireClientSASLAuth: 'true' }, /needs users who can authenticate/],
    [users, { 'enforce.auth.enabled': 'true' }, /needs enforce\.auth\.schemes/],
    [
      users,
      { 'enforce.auth.enabled': 'true', 'enforce.auth.schemes': 'x509' },
      /x509, which is not available/,
    ],
    [users, { 'authProvider.1': 'com.example.OwnProvider' }, /is a Java authentication provider/],
  ]
  for (const [jaas, config, message] of starts) await assert.rejects(withUsers(config, jaas), message)
  const provider = 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider'
  await using zookeeper = await withUsers({ 'authProvider.1': provider })
  assert.doesNotMatch(zookeeper.lines.join(''), /has no effect/)
})

test('DIGEST-MD5 works without a warning, also with fips-mode=false, which Apache’s servers need', async () => {
  for (const config of [{}, { 'fips-mode': 'false' }]) {
    await using zookeeper = await withUsers(config)
    await using client = await WireClient.connect(zookeeper.port)
    assert.equal(await logIn(client, anna), errorCode.OK)
    assert.doesNotMatch(zookeeper.lines.join(''), /WARN.*DIGEST-MD5/)
  }
})
