// Measures the time until a cluster of `@vivarium/testing` can be used: node_modules/.bin/node
// --conditions=source benchmarks/test-cluster.ts
import { Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'

const rounds = Number(process.argv[2] ?? 20)
/** Until then, the runtime has not compiled all code. */
const warmUpRounds = 5

for (const count of [1, 3]) {
  const startMs: number[] = []
  const recordMs: number[] = []
  for (let round = -warmUpRounds; round < rounds; round++) {
    const beganMs = performance.now()
    await using cluster = await startCluster({ brokers: count, servers: count })
    const readyMs = performance.now()
    await cluster.createTopic('orders')
    await using kafka = new Cluster({ bootstrapServers: cluster.bootstrapServers })
    await new Producer(kafka).send([{ topic: 'orders', value: 'a' }])
    for await (const _ of readTopics(kafka, [{ topic: 'orders', last: 1 }])) break
    if (round < 0) continue
    startMs.push(readyMs - beganMs)
    recordMs.push(performance.now() - readyMs)
  }
  console.log(
    `${count} of each: ready after ${median(startMs)} ms, first record written and read after another ${median(recordMs)} ms`,
  )
}

function median(values: readonly number[]): string {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)]!.toFixed(0)
}
