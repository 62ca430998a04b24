// Ships the log files of a folder to Kafka. Entries and file positions are written in one transaction, so a crash
// neither loses nor repeats a line.
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { Admin, Cluster, readTopics, TransactionalProducer, topic } from 'vivarium/kafka'
import { json } from 'vivarium/kafka/formats'
import { bootstrapServers, dataFolder } from '../shared/environment.ts'
import { repeat } from '../shared/shutdown.ts'
import { entries, parse, splitEntries } from './entries.ts'
import { type Chunk, readChunks } from './tail.ts'

const folder = resolve(process.argv[2] ?? dataFolder('logs'))
if (!existsSync(folder)) {
  console.error(`${folder} does not exist. Name a folder with *.log files.`)
  process.exit(2)
}
const shipperId = `log-shipper-${hash('sha256', `${hostname()} ${folder}`).slice(0, 8)}`
const checkpoints = topic(shipperId, { value: json<number>() })

await using cluster = new Cluster({ bootstrapServers, clientId: 'shipper' })
await new Admin(cluster).createTopics([
  { name: checkpoints.name, partitions: 1, configs: { 'cleanup.policy': 'compact' } },
])
await using producer = new TransactionalProducer(cluster, { transactionalId: shipperId })
// Starting ends the transaction of a crashed predecessor, so the positions that are read next are final.
await producer.start()

const positions = new Map<string, number>()
for await (const records of readTopics(cluster, [{ topic: checkpoints }], {
  untilEnd: true,
}))
  for (const { key, value } of records) positions.set(key!, value!)

console.log(`shipping ${folder}`)
await repeat(500, async () => {
  for (const chunk of await readChunks(folder, positions)) if (chunk.text !== '') await ship(chunk)
})

async function ship({ fileId, service, text, nextPosition }: Chunk): Promise<void> {
  const values = splitEntries(text).map((entry, i) => ({
    id: `${fileId}-${nextPosition}-${i}`,
    service,
    ...parse(entry, Date.now()),
  }))
  await producer.transaction(async transaction => {
    await transaction.send(values.map(value => ({ topic: entries, key: service, value })))
    await transaction.send({ topic: checkpoints, key: fileId, value: nextPosition })
  })
  positions.set(fileId, nextPosition)
}
