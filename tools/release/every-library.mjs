// Uses each library of the installed package `vivarium`, on its own cluster. Runs on the oldest supported
// Node unchanged.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Admin, Cluster, Producer, readTopics } from 'vivarium/kafka'
import { app, text, topic } from 'vivarium/streams'
import { startCluster } from 'vivarium/testing'
import { ZooKeeper } from 'vivarium/zookeeper'
import { acquireLock } from 'vivarium/zookeeper/recipes'

const servers = await startCluster({ brokers: 1 })
const { bootstrapServers, zookeeperConnect } = servers
const kafka = new Cluster({ bootstrapServers })
await new Admin(kafka).createTopics([{ name: 'greetings', partitions: 1 }])
// The arguments may name three other codecs.
for (const compression of process.argv.length > 2 ? process.argv.slice(2) : ['snappy', 'lz4', 'zstd'])
  await new Producer(kafka, { compression }).send([{ topic: 'greetings', value: 'hello' }])
let read = 0
for await (const records of readTopics(kafka, [{ topic: 'greetings', last: 9 }], { untilEnd: true }))
  read += records.length

const zk = await ZooKeeper.connect(zookeeperConnect)
await acquireLock(zk, '/lock')

const folder = mkdtempSync(join(tmpdir(), 'state-'))
const counting = app('greeting-counter')
const counts = counting
  .stream(topic('greetings', { value: text }))
  .groupBy(greeting => greeting)
  .count('counts')
const running = await counting.start({ bootstrapServers, queries: {}, state: { folder } })
for await (const { key, value } of running.table(counts).changes()) {
  console.log(`read ${read}; ${key} was said ${value} times`)
  if (value === 3) break
}

const files = join(dirname(createRequire(import.meta.url).resolve('vivarium/package.json')), 'lib')
const libraries = readdirSync(files)
  .filter(name => name.endsWith('.d.ts'))
  .map(name => name.replace('.d.ts', ''))
for (const name of libraries) await import(`vivarium/${name}`)
console.log(`${libraries.length} libraries: ${libraries.join(', ')}`)
await running.close()
rmSync(folder, { recursive: true })
process.exit(0)
