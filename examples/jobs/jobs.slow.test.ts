import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { test } from 'node:test'
import { Cluster, Producer, type ReceivedRecord, readTopics } from 'vivarium/kafka'
import { startCluster } from 'vivarium/testing'

test('painters of different speeds draw every picture, although one is killed and one picture is corrupt', async () => {
  await using servers = await startCluster()
  const painters: ChildProcess[] = []
  await using cleanUp = new AsyncDisposableStack()
  cleanUp.defer(async () => {
    for (const painter of painters) await kill(painter)
  })
  for (const speed of ['1', '20', '600000']) {
    const file = join(import.meta.dirname, 'painter.ts')
    const env = { ...process.env, KAFKA: servers.bootstrapServers.join() }
    const stdio = ['ignore', 'ignore', 'inherit'] as const
    painters.push(spawn(process.execPath, [file, speed], { env, stdio: [...stdio] }))
  }
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  const members = async () => (await servers.groups()).find(({ id }) => id === 'painters')?.members.length
  while ((await members()) !== painters.length);

  const names = Array.from({ length: 100 }, (_, i) => `${i}.jpg`)
  const producer = new Producer(cluster)
  await producer.send(['notes.txt', ...names].map(value => ({ topic: 'pictures', value })))
  const drawn = new Set<string>()
  const notYet = () => names.filter(name => !drawn.has(name))
  for await (const { key } of recordsOf(cluster, 'thumbnails')) {
    drawn.add(`${key}`)
    // The slowest painter holds the last pictures, and would need ten minutes for each.
    if (notYet().length <= 2) await kill(painters[2]!)
    if (notYet().length === 0) break
  }
  for await (const { value, headers } of recordsOf(cluster, 'spoilt-pictures')) {
    assert.equal(`${value}`, 'notes.txt')
    assert.equal(`${new Map(headers).get('__dlq.errors.message')}`, 'notes.txt is not a picture')
    break
  }
})

async function* recordsOf(cluster: Cluster, topic: string): AsyncGenerator<ReceivedRecord> {
  for await (const records of readTopics(cluster, [{ topic, last: Number.POSITIVE_INFINITY }])) yield* records
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  child.kill('SIGKILL')
  await once(child, 'exit')
}
