import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readJvmFlags, silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { startServer, temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { KafkaBroker, readSettings } from '../../src/index.ts'

const digest = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
const world = { clock: nodeClock, random: nodeRandom, disk: nodeDisk, network: nodeNetwork, log: silentLog }

test('a broker authenticates to ZooKeeper with its JAAS file, and protects its znodes from others', async () => {
  await using folder = await temporaryFolder()
  const users = join(folder.path, 'users.conf')
  await writeFile(users, `Server { ${digest} user_kafka="secret"; };`)
  await using zookeeper = await startServer({ config: { 'java.security.auth.login.config': users } })
  const file = join(folder.path, 'server.properties')
  const lines = [
    'broker.id=1',
    'listeners=PLAINTEXT://127.0.0.1:0',
    `log.dirs=${join(folder.path, 'logs')}`,
    `zookeeper.connect=127.0.0.1:${zookeeper.port}`,
    'zookeeper.set.acl=true',
  ]
  await writeFile(file, lines.join('\n'))
  const brokerWith = async (login: string, flags = '') => {
    const jaas = join(folder.path, 'jaas.conf')
    await writeFile(jaas, login)
    const options = `-Djava.security.auth.login.config="${jaas}" ${flags}`
    const { properties } = readJvmFlags({ KAFKA_OPTS: options }, ['KAFKA_OPTS'])
    const settings = await readSettings(nodeDisk, file, [], properties)
    return new KafkaBroker(settings, world, error => {
      throw error
    })
  }

  const broker = await brokerWith(`Client { ${digest} username=kafka password="secret"; };`)
  await broker.start()
  assert.deepEqual(zookeeper.server.tree.nodes.get('/brokers/ids/1')?.acl, [
    { perms: 31, id: { scheme: 'sasl', id: 'kafka' } },
    { perms: 1, id: { scheme: 'world', id: 'anyone' } },
  ])
  await broker.stop()

  const stranger = `${await readFile(file, 'utf8')}\nzookeeper.set.acl=false`
  await writeFile(join(folder.path, 'stranger.properties'), stranger)
  const settings = await readSettings(nodeDisk, join(folder.path, 'stranger.properties'))
  const another = new KafkaBroker(settings, world, error => {
    throw error
  })
  await assert.rejects(
    another.start(),
    /whose znodes belong to another principal .*Fix: give this broker the same credentials/,
  )

  const wrong = await brokerWith(`Client { ${digest} username=kafka password="guess"; };`)
  await assert.rejects(wrong.start(), /cannot authenticate as kafka: the server rejected the credentials/)
  const login = `Client { ${digest} username=kafka password="secret"; };`
  await assert.rejects(
    brokerWith(login, '-Dzookeeper.sasl.client=false'),
    /does not authenticate to ZooKeeper/,
  )
  const kerberos = 'Client { com.sun.security.auth.module.Krb5LoginModule required; };'
  await assert.rejects(brokerWith(kerberos), /section Client of .* has neither a keytab nor a ticket cache/)
})
