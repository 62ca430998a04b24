import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { OAuthProvider } from '../../test-support/src/oauth-provider.ts'
import { until } from '../../test-support/src/until.ts'
import { threaded } from './counting-app.ts'

const workers = { count: 2, module: new URL('./counting-app.ts', import.meta.url).href }

test('threads get their OAuth tokens from the function of the main thread', async () => {
  using provider = await OAuthProvider.start()
  await using servers = await InspectableCluster.start(1, [
    'listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms=OAUTHBEARER',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
    ...provider.brokerSettings,
  ])
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  await new Admin(cluster).createTopics(['orders', 'counts'].map(name => ({ name, partitions: 1 })))
  const bootstrapServers = `127.0.0.1:${servers.brokers.get(0)!.metadata.broker(0, 'SASL_PLAINTEXT')!.port}`
  const options = { bootstrapServers, state: 'memory', workers } as const
  await using running = await threaded.shop.start({
    ...options,
    sasl: { mechanism: 'OAUTHBEARER', token: () => provider.token({ subject: 'shop' }) },
  })
  await until(() => running.status.running.length === 2)
})

test('the error for an option that cannot be passed to worker threads names the option', async () => {
  const tls = { checkServerIdentity: () => undefined }
  await assert.rejects(
    threaded.shop.start({ bootstrapServers: '127.0.0.1:1', tls, workers }),
    /the option 'tls' contains a function/,
  )
})
