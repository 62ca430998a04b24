import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encodeRequest, saslAuthenticate, saslHandshake } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'

const host = '10.0.3.1'
const header = { correlationId: 1, clientId: 'test' }
const wrongLogin = [
  encodeRequest(saslHandshake, 1, header, { mechanism: 'PLAIN' }),
  encodeRequest(saslAuthenticate, 1, header, { authBytes: Buffer.from('\0anna\0wrong') }),
]

/** Connects to a broker, sends a wrong password, and reads the answer. */
async function refusedClient() {
  const world = new World(1)
  const plainLogin = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
  const cluster = clusterOf(1, world, {
    settings: {
      listeners: `PLAINTEXT://${host}:9092,LOGIN://${host}:9093`,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.login.plain.sasl.jaas.config': `${plainLogin} user_anna="right";`,
    },
  })
  await start(cluster)
  const { network } = world.machine('10.0.9.1').start()
  const address = { host, port: 9093 }
  const connection = await during(world, 'it connects', network.connect(address, { timeoutMs: 1_000 }))
  const client = { received: '', isClosed: false }
  connection.onData = chunk => {
    client.received += chunk
  }
  connection.onClose = () => {
    client.isClosed = true
  }
  for (const request of wrongLogin) connection.write(request)
  await world.until('it is refused', 1_000, () => client.received.includes('Invalid username or password'))
  return { world, connection, client }
}

// kafka-python 3 loses what it reads together with the end of a connection, and would try the same password
// again and again.
test('a refused client has time to read the reason before the connection ends', async () => {
  const { world, client } = await refusedClient()
  await world.pass(500)
  assert.equal(client.isClosed, false)
})

test('a refused client that does not close its connection is disconnected', async () => {
  const { world, client } = await refusedClient()
  await world.until('the connection ends', 2_000, () => client.isClosed)
})
