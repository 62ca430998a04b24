// Like writer.py, with kafka-client.
import { Cluster, Producer } from '@vivarium/kafka-client'

const [bootstrapServers, topic, pauseMs] = process.argv.slice(2) as [string, string, string]
await using cluster = new Cluster({ bootstrapServers })
await using producer = new Producer(cluster)
const timer = setInterval(() => {
  const beganMs = performance.now()
  producer.send([{ topic, key: String(beganMs), value: 'x'.repeat(100) }]).then(
    () => console.log(`${performance.now() - beganMs}`),
    error => console.log(`failed ${error}`),
  )
}, Number(pauseMs))
await process.stdin.toArray()
clearInterval(timer)
