// The formats of the Kafka client, its job queue, and `startCluster`.
import { create as createMessage, fromBinary, toBinary } from '@bufbuild/protobuf'
import { MethodSchema } from '@bufbuild/protobuf/wkt'
import { Cluster, JobQueue, Producer, readTopics } from '@vivarium/kafka-client'
import { avro, schemasInMemory } from '@vivarium/kafka-client/avro'
import type { Format } from '@vivarium/kafka-client/formats'
import { jsonSchema } from '@vivarium/kafka-client/json-schema'
import { protobuf } from '@vivarium/kafka-client/protobuf'
import { startCluster } from '@vivarium/testing'
import avsc from 'avsc'
import { eventOf } from '../../load/client-settings.ts'
import type { Options } from '../../rig/options.ts'
import type { Row } from '../../rig/results.ts'
import { Servers } from '../../rig/servers.ts'
import { bareCost, has, ours } from '../../rig/sides.ts'
import { create } from '../../rig/topics.ts'
import { compare, type Sides, timed } from './workloads.ts'

/** The fields of a message that Protobuf's library includes, so that no code needs to be generated. */
const fields = { name: 'string', requestTypeUrl: 'string', responseStreaming: 'boolean' } as const
const value = { name: 'PlaceOrder', requestTypeUrl: 'type.example.com/shop.Order', responseStreaming: true }
const avroSchema = {
  type: 'record' as const,
  name: 'Method',
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
}
const properties = Object.fromEntries(Object.entries(fields).map(([name, type]) => [name, { type }]))

export async function* measure(options: Options): AsyncGenerator<Row> {
  yield* formats(options)
  yield* queue(options)
  yield* testCluster(options)
}

/** The bare cost is that of the encoding alone, without a registry and without validation. */
function formats(options: Options): AsyncGenerator<Row> {
  const registry = schemasInMemory()
  const type = avsc.Type.forSchema(avroSchema)
  const message = createMessage(MethodSchema, value)
  const roundTrips =
    <T>(format: Format<T>, sample: T, bare: () => unknown) =>
    (count: number): Sides => {
      const repeat = (work: () => unknown) => () =>
        timed(() => {
          for (let n = 0; n < count; n++) work()
        })
      const roundTrip = () => {
        const bytes = Buffer.from(format.serialize(sample)!)
        return format.deserialize(bytes, 0, bytes.length)
      }
      return { ours: repeat(roundTrip), [bareCost]: repeat(bare) }
    }
  return compare(options, {
    size: [2_000, 'values'],
    prepare: count => count,
    workloads: {
      'formats: write and read Avro': roundTrips(avro<object>(registry, 'avro', avroSchema), value, () =>
        type.fromBuffer(type.toBuffer(value)),
      ),
      'formats: write and read JSON Schema': roundTrips(
        jsonSchema<object>(registry, 'json', { type: 'object', properties }),
        value,
        () => JSON.parse(Buffer.from(JSON.stringify(value)).toString()),
      ),
      'formats: write and read Protobuf': roundTrips(
        protobuf(registry, 'protobuf', MethodSchema),
        message,
        () => fromBinary(MethodSchema, toBinary(MethodSchema, message)),
      ),
    },
  })
}

/** The bare cost is that of reading the jobs, without a group and without acknowledgements. */
async function* queue(options: Options): AsyncGenerator<Row> {
  await using servers = new Servers(ours)
  const port = (await servers.startCluster(1))[0]!.plain
  await using cluster = new Cluster({ bootstrapServers: `127.0.0.1:${port}` })
  let groups = 0
  const work = async (topic: string, count: number) => {
    const jobs = new JobQueue(cluster, { groupId: `workers-${++groups}`, topics: [topic] })
    let left = count
    await jobs.eachJob(() => void (--left === 0 && jobs.close()), { concurrency: 100 })
  }
  const read = async (topic: string) => {
    for await (const _ of readTopics(cluster, [{ topic }], { untilEnd: true }));
  }
  yield* compare(options, {
    size: [1_000, 'jobs'],
    async prepare(count) {
      const topic = `jobs-${count}`
      await create(port, 1, [{ name: topic, partitions: 1 }])
      await using producer = new Producer(cluster)
      for (let sent = 0; sent < count; sent += 100)
        await producer.send(Array.from({ length: 100 }, (_, n) => ({ topic, value: eventOf(sent + n, 100) })))
      return { topic, count }
    },
    workloads: {
      'job queue': ({ topic, count }) => ({
        ours: () => timed(() => work(topic, count)),
        [bareCost]: () => timed(() => read(topic)),
      }),
    },
  })
}

/** Measures the time until a new cluster has a topic. */
function testCluster(options: Options): AsyncGenerator<Row> {
  const sidesOf = (partitions: number): Sides => ({
    async ours() {
      await using stack = new AsyncDisposableStack()
      return await timed(async () => stack.use(await startCluster()).createTopic('orders', { partitions }))
    },
    ...(has(options.sides, 'apache') && {
      async apache() {
        await using servers = new Servers({ name: 'apache' })
        return await timed(async () =>
          create((await servers.startCluster(1))[0]!.plain, 1, [{ name: 'orders', partitions }]),
        )
      },
    }),
  })
  return compare(options, {
    size: [3, 'partitions'],
    prepare: count => count,
    workloads: { startCluster: sidesOf },
  })
}
