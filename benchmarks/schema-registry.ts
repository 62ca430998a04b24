// `node --conditions=source benchmarks/schema-registry.ts`: how long a registry with 10,000 subjects takes to
// start and to answer.
import { Agent, get } from 'node:http'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { SchemaRegistryServer, settingsFor } from '@vivarium/registry'
import { startCluster } from '@vivarium/testing'

const subjects = 10_000
const reads = 10_000

await using cluster = await startCluster()
await using client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
await new Admin(client).createTopics([
  { name: '_schemas', partitions: 1, configs: { 'cleanup.policy': 'compact' } },
])
await using producer = new Producer(client)
for (let id = 1; id <= subjects; id++) {
  const subject = `topic-${id}-value`
  const fields = Array.from({ length: 10 }, (_, at) => ({ name: `field${at}`, type: 'string' }))
  const schema = JSON.stringify({ type: 'record', name: `Record${id}`, fields })
  const key = JSON.stringify({ keytype: 'SCHEMA', subject, version: 1, magic: 1 })
  const value = JSON.stringify({ subject, version: 1, id, schema, deleted: false })
  producer.add('_schemas', 0, key, value, Date.now())
}
await producer.flush()

const listeners = [{ host: '127.0.0.1', port: 0, tls: null }]
const world = { clock: nodeClock, network: nodeNetwork, random: nodeRandom, log: silentLog }
const startedMs = performance.now()
await using registry = new SchemaRegistryServer(
  settingsFor({ bootstrapServers: cluster.bootstrapServers }, listeners),
  world,
)
const [url] = await registry.start()
console.log(`start with ${subjects} subjects: ${(performance.now() - startedMs).toFixed(0)} ms`)

const agent = new Agent({ keepAlive: true, maxSockets: 1 })
const read = (path: string) =>
  new Promise<void>((resolve, reject) => {
    get(`${url}${path}`, { agent }, response => response.resume().on('end', resolve)).on('error', reject)
  })
const paths = {
  'by id': (at: number) => `/schemas/ids/${1 + (at % subjects)}`,
  'newest of a subject': (at: number) => `/subjects/topic-${1 + (at % subjects)}-value/versions/latest`,
}
for (const [name, path] of Object.entries(paths)) {
  const times: number[] = []
  for (let at = 0; at < reads; at++) {
    const beganMs = performance.now()
    await read(path(at))
    times.push(performance.now() - beganMs)
  }
  times.sort((a, b) => a - b)
  const at = (share: number) => times[Math.floor(reads * share)]!.toFixed(2)
  console.log(`read ${name}: median ${at(0.5)} ms, 99 % within ${at(0.99)} ms`)
}
agent.destroy()

// Large schemas: the second version is parsed, compared with the first and stored.
const repeated = <T>(count: number, item: (at: number) => T) =>
  Array.from({ length: count }, (_, at) => item(at))
const large: Record<string, (count: number) => string> = {
  AVRO: count =>
    JSON.stringify({
      type: 'record',
      name: 'R',
      fields: repeated(count, at => ({ name: `f${at}`, type: 'int', default: 0 })),
    }),
  JSON: count =>
    JSON.stringify({
      properties: Object.fromEntries(repeated(count, at => [`f${at}`, { type: 'string', maxLength: 9 }])),
      additionalProperties: false,
    }),
  PROTOBUF: count =>
    `syntax = "proto3";\nmessage M {\n${repeated(count, at => `  repeated string field_${at} = ${20_000 + at};\n`).join('')}}`,
}
for (const [schemaType, schemaOf] of Object.entries(large))
  for (const count of [4_000, 8_000, 16_000]) {
    const register = async (schema: string) => {
      const [body, before] = [JSON.stringify({ schemaType, schema }), process.cpuUsage()]
      const response = await fetch(`${url}/subjects/${schemaType}-${count}/versions`, {
        method: 'POST',
        body,
      })
      if (!response.ok) throw new Error(await response.text())
      const { user, system } = process.cpuUsage(before)
      return `${((user + system) / 1000).toFixed(0)} ms`
    }
    const [first, second] = [await register(schemaOf(count)), await register(schemaOf(count + 1))]
    const size = `${(schemaOf(count).length / 1000).toFixed(0)} kB`
    console.log(
      `${schemaType} of ${size}, CPU time with client and broker: first version ${first}, second ${second}`,
    )
  }
