// The tests of our streams and of our Kafka client, which `npm test` runs on our brokers, on Apache Kafka 3.9
// and 4.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { test } from 'node:test'
import { keepingOldRecords } from '../../../../packages/test-support/src/inspectable-cluster.ts'
import { LoneBroker } from '../../lone-broker.ts'
import { without } from '../../peers.ts'
import { pathOf } from '../../programs.ts'

async function runTests(bootstrapServers: string): Promise<void> {
  const files = ['on-a-cluster/*', 'queries.thorough', 'kills.slow'].map(name =>
    pathOf(`../../packages/streams/test/${name}.test.ts`),
  )
  const env: NodeJS.ProcessEnv = { ...process.env, KAFKA_BOOTSTRAP_SERVERS: bootstrapServers }
  // Otherwise the inner run reports to the outer one instead of printing.
  delete env.NODE_TEST_CONTEXT
  // A test that hangs must be named before the outer one runs out of time.
  const limits = ['--test-concurrency=1', '--test-timeout=240000', '--test-force-exit']
  const args = ['--test', ...limits, ...files]
  const child = spawn(process.execPath, args, { env })
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text: Buffer) => {
      output += text
    })
  const [code] = await once(child, 'exit')
  assert.equal(code, 0, output)
}

const clusters = [
  ['apache-3.9', 'Apache Kafka 3.9 with ZooKeeper'],
  ['apache-4', 'Apache Kafka 4, which has no ZooKeeper'],
] as const

for (const [peer, name] of clusters)
  test(`streams run on ${name}`, { skip: without(peer) }, async () => {
    await using broker = await LoneBroker.start(peer, keepingOldRecords([]))
    await runTests(broker.address)
  })
