// Writes numbers to a topic and reads them as a group, with the default settings of kafka-client. Prints the
// same lines as client.py.
//
//     client.ts bootstrap topic
import { createInterface } from 'node:readline'
import { setTimeout as delay } from 'node:timers/promises'
import { Cluster, GroupConsumer, Producer } from '@vivarium/kafka-client'

const pauseMs = 20
const [bootstrapServers, topic] = process.argv.slice(2) as [string, string]
const say = (...words: unknown[]) => process.stdout.write(`${words.join(' ')}\n`)

await using cluster = new Cluster({ bootstrapServers })
const consumer = new GroupConsumer(cluster, { groupId: topic, topics: [topic], startAt: 'earliest' })
let isFlushing = false
createInterface(process.stdin)
  .on('line', line => {
    if (line === 'flush') isFlushing = true
  })
  .on('close', () => consumer.close())

async function write(): Promise<void> {
  const producer = new Producer(cluster)
  const sent = new Set<Promise<unknown>>()
  for (let number = 0; !isFlushing; number++) {
    const one = producer
      .send([{ topic, value: String(number) }])
      .then(
        () => say('wrote', number),
        error => say('failed', error),
      )
      .finally(() => sent.delete(one))
    sent.add(one)
    await delay(pauseMs)
  }
  await Promise.all(sent)
  await producer.close()
  say('flushed')
}

const writing = write()
await consumer.eachRecord(({ value }) => say('read', value))
await writing
