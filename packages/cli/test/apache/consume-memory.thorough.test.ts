// Runs a real process of `vivarium consume` with a small heap, on a topic whose fetches hold very many records.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { Cluster, Producer } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'

const program = join(import.meta.dirname, '..', '..', 'src', 'bin.ts')
const partitions = 10
const recordsPerPartition = 100_000
const count = partitions * recordsPerPartition

test('consume prints a million small records in a heap of 96 MB', async t => {
  await using servers = await startCluster()
  await servers.createTopic('ticks', { partitions })
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  await using producer = new Producer(cluster)
  for (let partition = 0; partition < partitions; partition++)
    await producer.send(
      Array.from({ length: recordsPerPartition }, () => ({ topic: 'ticks', partition, value: 'x' })),
    )
  const node = ['--max-old-space-size=96', program]
  const consume = ['consume', 'ticks', '--raw', '--bootstrap-server', servers.bootstrapServers.join()]
  for (const options of [['--until-end'], ['--group', 'readers', '--num', `${count}`]])
    await t.test(options[0]!, async () => {
      const { stdout } = await promisify(execFile)(process.execPath, [...node, ...consume, ...options], {
        maxBuffer: 4 * count,
      })
      assert.equal(stdout.length, 'x\n'.length * count)
    })
})
