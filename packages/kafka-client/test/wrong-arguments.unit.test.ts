import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  Admin,
  Cluster,
  GroupConsumer,
  type GroupConsumerOptions,
  JobQueue,
  type JobQueueOptions,
  KafkaError,
  Producer,
  readTopics,
} from '../src/index.ts'

test('wrong arguments that a type checker would find are refused at once, with the right form', async () => {
  // No broker has this address. A call that tried to reach one would wait.
  await using cluster = new Cluster({ bootstrapServers: 'localhost:1' })
  const loose = <T>(value: unknown) => value as T
  const consume = (options: object) =>
    new GroupConsumer(cluster, loose<GroupConsumerOptions>({ groupId: 'g', topics: ['a'], ...options }))
  const loop = (options: object) => consume({}).eachRecord(() => {}, options)
  const producer = new Producer(cluster)
  const calls: [() => unknown, RegExp][] = [
    [
      () => consume({ topics: 'a' }),
      /option topics is the string a; it takes an array of names and patterns/,
    ],
    [() => consume({ groupId: undefined }), /option groupId is undefined/],
    [() => consume({ startAt: 'beginning' }), /startAt is the string beginning; it takes earliest or latest/],
    [() => consume({ protocol: 'new' }), /protocol is the string new; it takes classic or consumer/],
    [
      () => consume({ assignor: 'sticky' }),
      /assignor is the string sticky; it takes range or cooperative-sticky/,
    ],
    [() => consume({ maxRecords: 0 }), /maxRecords is the number 0; it takes a number from 1/],
    [
      () => consume({ sessionTimeoutMs: '30s' }),
      /sessionTimeoutMs is the string 30s; it takes a number from 1/,
    ],
    [() => consume({ commitIntervalMs: Number(undefined) }), /commitIntervalMs is the number NaN/],
    [() => loop({ concurrency: 0 }), /concurrency is the number 0; it takes a number from 1/],
    [() => loop({ retries: Number.NaN }), /retries is the number NaN; it takes a number from 0/],
    [
      () => new Producer(cluster, loose({ acks: 'leader' })),
      /acks is the string leader; it takes all or -1 or 1 or 0/,
    ],
    [() => new Producer(cluster, { deliveryTimeoutMs: Number.NaN }), /deliveryTimeoutMs is the number NaN/],
    [
      () => new Cluster({ bootstrapServers: 'a:1', requestTimeoutMs: Number.NaN }),
      /requestTimeoutMs is the number NaN/,
    ],
    [
      () => new JobQueue(cluster, loose<JobQueueOptions>({ groupId: 'g', topics: 'a' })),
      /option topics is the string a/,
    ],
    [
      () => producer.send(loose('x')),
      /send takes a record such as \{ topic, value \}, or an array of records, not the string x/,
    ],
    [
      () => readTopics(cluster, loose(['a'])).next(),
      /such as \[\{ topic: 'orders' \}\]; item 0 is the string a/,
    ],
    [
      () => new Admin(cluster).createTopics(loose('a')),
      /such as \[\{ name: 'orders', partitions: 3 \}\], not the string a/,
    ],
    [
      () => new Admin(cluster).alterConfigs({ type: 'topic', name: 'a' }, loose({ 'retention.ms': 5 })),
      /the setting retention.ms is the number 5; it takes a string/,
    ],
  ]
  for (const [call, message] of calls)
    await assert.rejects(
      async () => call(),
      error => error instanceof KafkaError && message.test(error.message),
      `${message}`,
    )
})
