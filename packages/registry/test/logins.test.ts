import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { startCluster } from '@vivarium/testing'

const schema = '"string"'

test('users have the same permissions for schemas as for their topics', async () => {
  await using cluster = await startCluster({ schemaRegistry: true, secure: true })
  const { username, password, ca } = cluster.access!
  const sasl = { mechanism: 'PLAIN', username, password } as const
  await using admin = new Cluster({ bootstrapServers: cluster.bootstrapServers, tls: { ca }, sasl })
  await new Admin(admin).alterUserScramCredentials('anna', 'secret')
  const right = {
    principal: 'User:anna',
    host: '*',
    permissionType: 'ALLOW',
    patternType: 'LITERAL',
  } as const
  await new Admin(admin).createAcls([
    { ...right, resourceType: 'TOPIC', resourceName: 'orders', operation: 'WRITE' },
  ])
  await cluster.createTopic('orders')
  await cluster.createTopic('salaries')
  const anna = new RegistryClient(cluster.schemaRegistry.replace('://', '://anna:secret@'), { ca })
  assert.equal(await anna.register('orders-value', { schema }), 1)
  await assert.rejects(
    anna.register('salaries-value', { schema }),
    /403 .*anna may not change schemas of salaries/,
  )
  await assert.rejects(anna.register('unborn-value', { schema }), /403 /)
  assert.deepEqual(await anna.subjects(), ['orders-value'])
})
