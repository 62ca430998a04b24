import { Cluster, GroupConsumer } from 'vivarium/kafka'
import { bootstrapServers, visits } from './visits.ts'

await using cluster = new Cluster({ bootstrapServers })
const consumer = new GroupConsumer(cluster, {
  groupId: 'visit-printers',
  topics: [visits],
  onAssigned: partitions => console.log(`assigned ${partitions.length} of the 2 partitions`),
})
process.on('SIGINT', () => consumer.close())

await consumer.eachRecord(({ key, value }) => console.log(`${key} was visited at ${value?.at.slice(11, 19)}`))
