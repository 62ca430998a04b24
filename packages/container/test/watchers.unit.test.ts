import assert from 'node:assert/strict'
import { test } from 'node:test'
import { planDashboard, planMonitor } from '../src/services.ts'
import { withAccess } from '../src/watchers.ts'

test('the container image configures credentials, users and read-only mode for the monitor and dashboard, without ZooKeeper', async () => {
  const env = {
    BOOTSTRAP_SERVERS: 'kafka:9093',
    KAFKA_CLIENT_SECURITY_PROTOCOL: 'SASL_SSL',
    KAFKA_CLIENT_SASL_MECHANISM: 'SCRAM-SHA-512',
    KAFKA_CLIENT_SASL_JAAS_CONFIG: 'ScramLoginModule required username="anna" password="a b";',
    KAFKA_CLIENT_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: '',
    KAFKA_CLIENT_LINGER_MS: '5',
    DASHBOARD_READ_ONLY: 'true',
    DASHBOARD_USERS_FILE: '/etc/vivarium/people.json',
  }
  const container = { env, hostname: 'h', isOnVolume: () => false, exists: () => false, read: () => null }
  const [monitor, dashboard] = await Promise.all(
    [planMonitor, planDashboard].map(async plan => {
      const { files, configFile, notes } = await withAccess(plan)(container)
      assert.deepEqual(notes, ['KAFKA_CLIENT_LINGER_MS has no effect in this image'])
      return JSON.parse(files.get(configFile)!)
    }),
  )
  assert.deepEqual(monitor.client.sasl, { mechanism: 'SCRAM-SHA-512', username: 'anna', password: 'a b' })
  assert.equal(monitor.client.tls.checksHost, false)
  assert.deepEqual(
    [dashboard.client, dashboard.servers, dashboard.readOnly, dashboard.peopleFile],
    [monitor.client, [], true, env.DASHBOARD_USERS_FILE],
  )
})
