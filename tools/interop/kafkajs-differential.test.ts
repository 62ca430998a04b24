// The same programs on kafkajs and on the adapter, against our broker and Apache's.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { inspect } from 'node:util'
import * as adapter from '@vivarium/kafkajs'
import kafkajs from 'kafkajs'
import { type Library, programs, type Scene } from './kafkajs-programs.ts'
import { LoneBroker } from './lone-broker.ts'
import { without } from './peers.ts'

/** Returns what a program has seen as text, with its names made neutral. */
async function run(
  library: Library,
  broker: string,
  name: string,
  program: (scene: Scene) => Promise<unknown>,
): Promise<string> {
  const kafka = new library.Kafka({ brokers: [broker], logLevel: 0, connectionTimeout: 30_000 })
  await using clients = new AsyncDisposableStack()
  const connected = async <Client extends Pick<adapter.Admin, 'connect' | 'disconnect'>>(client: Client) => {
    clients.defer(() => client.disconnect())
    await client.connect()
    return client
  }
  const admin = await connected(kafka.admin())
  const configEntries = [{ name: 'retention.ms', value: '-1' }]
  await admin.createTopics({ topics: [{ topic: name, numPartitions: 2, configEntries }] })
  const consumer: Scene['consumer'] = async config => {
    const one = await connected(kafka.consumer({ groupId: name, maxWaitTimeInMs: 100, ...config }))
    await one.subscribe({ topics: [name], fromBeginning: true })
    return one
  }
  const seen = await program({
    library,
    kafka,
    admin,
    producer: await connected(kafka.producer()),
    name,
    consumer,
  })
  // A client-side throttle time is a field that kafkajs leaks from its protocol layer.
  const plain = JSON.stringify(seen, (key, value) => (key === 'clientSideThrottleTime' ? undefined : value))
  return inspect(JSON.parse(plain.replaceAll(name, 'NAME')), {
    depth: null,
    sorted: true,
    maxArrayLength: null,
  })
}

for (const kind of ['ours', 'apache-3.9'] as const)
  describe(`on the broker ${kind}`, { skip: kind !== 'ours' && without(kind) }, () => {
    let broker: LoneBroker
    before(async () => {
      broker = await LoneBroker.start(kind, ['zookeeper.session.timeout.ms=40000'])
      // kafkajs gives up if the coordinators take long to start.
      await run(adapter, broker.address, 'warm-up', programs.transactions!)
    })
    after(() => broker?.[Symbol.asyncDispose]())

    for (const [i, [title, program]] of Object.entries(programs).entries())
      test(`kafkajs and the adapter agree on ${title}`, async () => {
        const expected = await run(kafkajs as unknown as Library, broker.address, `theirs-${i}`, program)
        assert.equal(await run(adapter, broker.address, `ours-${i}`, program), expected)
      })
  })
