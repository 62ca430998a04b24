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
import { deny, withAcls } from './refusals.ts'
import { simulated } from './simulated.ts'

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

test(
  'destructive admin calls refuse an argument that would change something else than it names',
  simulated(
    async scene => {
      const { admin } = scene
      const loose = (value: unknown) => value as never
      await scene.topicWith('a', 3)
      await deny(admin, '10.0.9.9', { resourceType: 'TOPIC', resourceName: 'a', operation: 'READ' })
      await admin.alterConsumerGroupOffsets('g', [{ topic: 'a', partition: 0, offset: loose('2') }])
      const acls = await admin.describeAcls()
      const wholeTopic = loose([{ topic: 'a', replicas: [1] }])
      const noOffset = [{ topic: 'a', partition: 0, offset: Number.NaN }]
      const calls: [() => Promise<unknown>, RegExp][] = [
        [() => admin.deleteAcls(loose([acls[0]])), /takes one filter .*, not an array/],
        [() => admin.deleteAcls(loose([])), /not an array/],
        [() => admin.deleteAcls(loose('User:anna')), /not the string User:anna/],
        [() => admin.deleteAcls(loose(Promise.resolve(acls[0]))), /not an object of the class Promise/],
        [() => admin.deleteAcls(loose({ filters: [acls[0]] })), /has no field filters/],
        [() => admin.deleteAcls(loose({ resourceName: 'a', user: 'anna' })), /has no field user/],
        [() => admin.deleteAcls(loose({ principal: undefined })), /principal is undefined.*every ACL/],
        [
          () => admin.alterClientQuotas(loose({ user: undefined }), { producer_byte_rate: 1 }),
          /user is undefined/,
        ],
        [
          () => admin.alterClientQuotas({ user: 'anna' }, loose({ producer_byte_rate: undefined })),
          /rate is undefined/,
        ],
        [() => admin.deleteConsumerGroupOffsets('g', wholeTopic), /partition of item 0 is undefined/],
        [() => admin.alterPartitionReassignments(wholeTopic), /partition of item 0 is undefined/],
        [() => admin.electLeaders(wholeTopic, { isUnclean: true }), /partition of item 0 is undefined/],
        [() => admin.alterConsumerGroupOffsets('g', noOffset), /offset of item 0 is the number NaN/],
        [() => admin.alterShareGroupOffsets('q', noOffset), /offset of item 0 is the number NaN/],
      ]
      for (const [call, message] of calls) await assert.rejects(call, message)
      assert.deepEqual([await admin.describeAcls(), await scene.committed('g')], [acls, [2]])
      assert.deepEqual(await admin.deleteAcls(loose({ ...acls[0], note: 'harmless' })), [acls[0]])
      assert.deepEqual(await admin.deleteAcls({}), [acls[1]])
    },
    { settings: withAcls },
  ),
)
