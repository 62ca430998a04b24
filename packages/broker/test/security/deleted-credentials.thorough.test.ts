// A connection ends when the credential with which it has logged in is deleted.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import {
  alterUserScramCredentials,
  createDelegationToken,
  expireDelegationToken,
  fetch,
  metadata,
  type Sasl,
} from '@vivarium/kafka-protocol'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { BrokerChannels } from '../../src/cluster/broker-channels.ts'
import { securedNetwork } from '../../src/security/outgoing.ts'

const options = { timeoutMs: 10_000 }
const mechanism = 'SCRAM-SHA-512'
const parts = new AsyncDisposableStack()
after(() => parts.disposeAsync())
// The brokers' own user must exist before a broker can use it, so a first broker without SASL creates it.
const cluster = parts.use(await InspectableCluster.start(1))
const admin = new Admin(parts.use(new Cluster({ bootstrapServers: cluster.bootstrap })))
for (const name of ['broker', 'other-broker', 'will', 'anna', 'ben', 'carl', 'dora', 'eve'])
  await admin.alterUserScramCredentials(name, 'secret', { mechanism })
await admin.alterUserScramCredentials('ben', 'secret', { mechanism: 'SCRAM-SHA-256' })
await cluster.stopBroker(0)
const broker = await cluster.startBroker(0, [
  'listeners=PLAINTEXT://127.0.0.1:0,LOGIN://127.0.0.1:0',
  'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT',
  'inter.broker.listener.name=LOGIN',
  'sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512',
  `sasl.mechanism.inter.broker.protocol=${mechanism}`,
  'listener.name.login.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="broker" password="secret";',
  'delegation.token.secret.key=something long and random',
])
const address = await until(() => broker.metadata.broker(0, 'LOGIN'))

/** Opens one connection. `isOpen` is false once it has been closed, even if a new login would succeed. */
async function logIn(username: string, more: Partial<Sasl> = {}) {
  const sasl = { mechanism, username, password: 'secret', ...more } as Sasl
  const secured = securedNetwork(nodeNetwork, nodeClock, () => ({ tls: null, sasl }))
  let connects = 0
  const connect: typeof secured.connect = (...args) => {
    connects++
    return secured.connect(...args)
  }
  const channels = new BrokerChannels(
    { network: { ...secured, connect }, clock: nodeClock },
    'test',
    () => null,
  )
  parts.defer(() => channels.close())
  const isOpen = () =>
    channels.requestTo(address, metadata, 12, { topics: [] }, options).then(
      () => connects === 1,
      () => false,
    )
  assert.ok(await isOpen())
  return { channels, isOpen }
}

/** Deletes the SCRAM-SHA-512 credentials of some users. */
async function remove({ channels }: { channels: BrokerChannels }, ...names: string[]): Promise<void> {
  const body = { deletions: names.map(name => ({ name, mechanism: 2 })), upsertions: [] }
  const { results } = await channels.requestTo(address, alterUserScramCredentials, 0, body, options)
  assert.ok(results.every(({ errorCode }) => errorCode === 0))
}

test('only the connections of a deleted credential are closed', async () => {
  const [will, anna, carl, dora] = [
    await logIn('will'),
    await logIn('anna'),
    await logIn('carl'),
    await logIn('dora'),
  ]
  const [ben, ofOtherMechanism] = [await logIn('ben'), await logIn('ben', { mechanism: 'SCRAM-SHA-256' })]
  const [own, peer] = [await logIn('broker'), await logIn('other-broker')]
  const asFollower = { replicaId: 1, maxWaitMs: 0, minBytes: 0, topics: [] }
  await peer.channels.requestTo(address, fetch, 4, asFollower, options)

  const changed = {
    name: 'anna',
    mechanism: 2,
    iterations: 4096,
    salt: Buffer.from('salt'),
    saltedPassword: Buffer.alloc(64),
  }
  await anna.channels.requestTo(
    address,
    alterUserScramCredentials,
    0,
    { deletions: [], upsertions: [changed] },
    options,
  )
  await broker.configs.write('users', 'carl', { [mechanism]: 'garbled' })
  await broker.zookeeper.setData('/config/users/dora', 'not JSON')
  await broker.zookeeper.create(
    '/config/changes/config_change_',
    '{"version":2,"entity_path":"users/dora"}',
    { mode: 'persistent-sequential' },
  )
  await until(() => cluster.log().includes('Could not read the configuration of users/dora'))
  await remove(anna, 'broker', 'other-broker', 'ben')
  // A user who deletes their own credential still gets the response.
  await remove(will, 'will')

  for (const closed of [will, ben]) await until(async () => !(await closed.isOpen()))
  for (const [name, kept] of Object.entries({ anna, carl, dora, ofOtherMechanism, own, peer }))
    assert.ok(await kept.isOpen(), name)
})

test('the connections of a delegation token are closed when it is withdrawn', async () => {
  const owner = await logIn('eve')
  const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: 0 }
  const startJob = async () => {
    const { tokenId, hmac } = await owner.channels.requestTo(
      address,
      createDelegationToken,
      3,
      request,
      options,
    )
    return { hmac, ...(await logIn(tokenId, { password: hmac.toString('base64'), isToken: true })) }
  }
  const [withdrawn, other] = [await startJob(), await startJob()]
  const end = { hmac: withdrawn.hmac, expiryTimePeriodMs: -1 }
  await owner.channels.requestTo(address, expireDelegationToken, 2, end, options)
  await until(async () => !(await withdrawn.isOpen()))
  assert.deepEqual([await other.isOpen(), await owner.isOpen()], [true, true])
})
