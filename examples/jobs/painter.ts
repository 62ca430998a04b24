// Draws thumbnails of pictures. Start as many instances as you like: they share one queue, so there can be more instances
// than partitions.
import { setTimeout as sleep } from 'node:timers/promises'
import { Admin, Cluster, JobQueue, Producer } from 'vivarium/kafka'

export async function paint(
  bootstrapServers: string | string[],
  millisecondsPerPicture: number,
): Promise<void> {
  await using cluster = new Cluster({ bootstrapServers, clientId: 'painter' })
  const topics = ['pictures', 'thumbnails', 'spoilt-pictures']
  await new Admin(cluster).createTopics(topics.map(name => ({ name, partitions: 1 })))
  const producer = new Producer(cluster)
  const queue = new JobQueue(cluster, { groupId: 'painters', topics: ['pictures'] })
  process.once('SIGTERM', () => queue.close())

  await queue.eachJob(
    async ({ value }) => {
      const name = `${value}`
      await sleep(millisecondsPerPicture)
      if (!name.endsWith('.jpg')) throw new Error(`${name} is not a picture`)
      await producer.send([{ topic: 'thumbnails', key: name, value: `by painter ${process.pid}` }])
    },
    { concurrency: 2, retryBackoffMs: 100, deadLetters: 'spoilt-pictures' },
  )
}

if (import.meta.main) await paint(process.env.KAFKA ?? '127.0.0.1:9092', Number(process.argv[2] ?? 100))
