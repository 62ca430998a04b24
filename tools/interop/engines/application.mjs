// An application that runs in a pod of the image. It writes numbered records to Kafka and updates a znode
// until it gets SIGTERM. Then it consumes the topic, and prints a report as JSON.
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster, Producer, readTopics } from 'vivarium/kafka'
import { ZooKeeper } from 'vivarium/zookeeper'

const { KAFKA, ZOOKEEPER, SESSION_TIMEOUT_MS, TOPIC: topic, PASSWORD: password } = process.env
const report = { acknowledged: 0, missing: 0, failures: [], slowestWriteMs: 0, slowestZnodeWriteMs: 0 }
const unread = new Set()
let isStopping = false
process.on('SIGTERM', () => (isStopping = true))

const login = password ? { sasl: { mechanism: 'PLAIN', username: 'admin', password } } : {}
const cluster = new Cluster({ bootstrapServers: KAFKA, ...login })
await new Admin(cluster).createTopics([{ name: topic, partitions: 12, replicationFactor: 3 }])
const producer = new Producer(cluster)
const zookeeper = await ZooKeeper.connect(ZOOKEEPER, { sessionTimeoutMs: Number(SESSION_TIMEOUT_MS) })
await zookeeper.create(`/${topic}`, '')
console.log('writing')

async function writeRecord(number) {
  const startedMs = performance.now()
  try {
    await producer.send([{ topic, partition: number % 12, value: String(number) }])
    unread.add(number)
    report.acknowledged++
  } catch (error) {
    report.failures.push(`record ${number}: ${error}`)
  }
  report.slowestWriteMs = Math.max(report.slowestWriteMs, Math.round(performance.now() - startedMs))
}

async function writeRecords() {
  const writes = []
  for (let number = 0; !isStopping; await delay(50)) writes.push(writeRecord(number++))
  await Promise.all(writes)
}

/** A ZooKeeper client must repeat a write whose connection was lost. Any other error counts as a failure. */
async function writeZnode() {
  const connectionLoss = -4
  let lastVersion = 0
  for (let startedMs = null; !isStopping; await delay(250)) {
    startedMs ??= performance.now()
    try {
      const { version } = await zookeeper.setData(`/${topic}`, 'x')
      if (version <= lastVersion) report.failures.push(`znode: version ${version} after ${lastVersion}`)
      lastVersion = version
      report.slowestZnodeWriteMs = Math.max(
        report.slowestZnodeWriteMs,
        Math.round(performance.now() - startedMs),
      )
      startedMs = null
    } catch (error) {
      if (error.code !== connectionLoss) return report.failures.push(`znode: ${error}`)
    }
  }
}

await Promise.all([writeRecords(), writeZnode()])
for await (const records of readTopics(cluster, [{ topic, last: Infinity }], { untilEnd: true }))
  for (const { value } of records) unread.delete(Number(value))
console.log(JSON.stringify({ ...report, failures: report.failures.slice(0, 10), missing: unread.size }))
process.exit(0)
