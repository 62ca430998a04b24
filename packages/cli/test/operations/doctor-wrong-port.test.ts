import assert from 'node:assert/strict'
import { test } from 'node:test'
import { until } from '../../../test-support/src/until.ts'
import { startCluster } from '../../../testing/src/index.ts'
import { runCommand } from '../run-command.ts'

test('doctor does not blame the quorum if the address of ZooKeeper leads to a broker', async () => {
  await using cluster = await startCluster()
  const { exitCode, stdout } = await runCommand('doctor', ['--zookeeper', cluster.bootstrapServers.join()])
  assert.match(stdout, /^✘ .*may not be a ZooKeeper server/)
  assert.doesNotMatch(stdout, /quorum/)
  assert.equal(exitCode, 1)
})

test('doctor blames the quorum if a server has lost it', async () => {
  await using cluster = await startCluster({ brokers: 0, servers: 3 })
  const [left, ...others] = cluster.servers
  await Promise.all(others.map(server => server.stop()))
  await until(() => left!.role === null, 'the last server keeps its role')
  const { stdout } = await runCommand('doctor', ['--zookeeper', left!.address])
  assert.match(stdout, /^✘ .*has not found a quorum/)
})
