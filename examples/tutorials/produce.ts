import { Cluster, Producer } from 'vivarium/kafka'
import { bootstrapServers, visits } from './visits.ts'

const [time = '09:00:00', ...pages] = process.argv.slice(2)
const today = new Date().toISOString().slice(0, 10)
const at = new Date(`${today}T${time}Z`).toISOString()

await using cluster = new Cluster({ bootstrapServers })
await using producer = new Producer(cluster)
for (const page of pages) {
  const [written] = await producer.produce([{ topic: visits, key: page, value: { at } }])
  console.log(`${page} is in partition ${written?.partition} at offset ${written?.offset}`)
}
