// Measures how long a stream application with default options takes from a record to its committed result, at 200
// records a second, without and with a repartition. Argument: bootstrap servers.
import { setTimeout } from 'node:timers/promises'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { app, text, topic } from '@vivarium/streams'

const bootstrapServers = process.argv[2] ?? '127.0.0.1:9092'
const intervalMs = 5
const warmUpCount = 1_000
const measuredCount = 2_000

async function measure(cluster: Cluster, id: string, repartitions: boolean): Promise<number[]> {
  const [input, output] = [topic(`${id}-in`, { value: text }), topic(`${id}-out`, { value: text })]
  await new Admin(cluster).createTopics([input, output].map(({ name }) => ({ name, partitions: 3 })))
  const application = app(id)
  const records = application.stream(input)
  const counts = (repartitions ? records.repartition('mixed') : records).groupByKey().count('counts')
  counts.toStream().mapValues(String).to(output)
  await using running = await application.start({ bootstrapServers })
  while (running.status.running.length === 0) await setTimeout(100)

  const sentAtMs: number[] = []
  await using producer = new Producer(cluster)
  const timer = setInterval(() => {
    const key = `${sentAtMs.push(performance.now()) - 1}`
    producer.send({ topic: input, key, value: '' }).catch(console.error)
  }, intervalMs)
  const delays: number[] = []
  for await (const results of readTopics(cluster, [{ topic: output.name, last: Number.POSITIVE_INFINITY }])) {
    for (const { key } of results) delays.push(performance.now() - sentAtMs[Number(`${key}`)]!)
    if (delays.length >= warmUpCount + measuredCount) break
  }
  clearInterval(timer)
  return delays.slice(warmUpCount).sort((a, b) => a - b)
}

await using cluster = new Cluster({ bootstrapServers })
const prefix = `latency-${Date.now()}`
for (const [name, repartitions] of [
  ['direct', false],
  ['repartitioned', true],
] as const) {
  const delays = await measure(cluster, `${prefix}-${name}`, repartitions)
  const at = (share: number) => delays[Math.floor(share * delays.length)]!.toFixed(1)
  console.log(`${name}: median ${at(0.5)} ms, 99th percentile ${at(0.99)} ms`)
}
const admin = new Admin(cluster)
await admin.deleteTopics((await admin.listTopics()).filter(name => name.startsWith(prefix)))
