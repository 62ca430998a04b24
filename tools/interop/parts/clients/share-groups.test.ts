import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { queueProgress, unfinishedJobs } from '@vivarium/kafka-client/internal'
import { shortLived } from '../../../../packages/test-support/src/java.ts'
import { LoneBroker } from '../../lone-broker.ts'
import { classpath, type PeerName, without } from '../../peers.ts'
import { linesOf, pathOf, runProgram } from '../../programs.ts'

// Java's consumer for share groups (KIP-932) gets the same results from Vivarium's brokers as from Apache's
// newest ones.

async function outcome(kind: 'ours' | PeerName): Promise<string[]> {
  await using broker = await LoneBroker.start(kind, [
    'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1',
    'share.coordinator.state.topic.num.partitions=1',
    // Apache's coordinator assigns partitions only with a later heartbeat.
    'group.share.min.heartbeat.interval.ms=500',
    'group.share.heartbeat.interval.ms=500',
  ])
  const program = [
    ...shortLived,
    '-Xmx256m',
    '-cp',
    classpath('apache-4.4'),
    pathOf('programs/ShareScenarios.java'),
    broker.address,
  ]
  return linesOf(await runProgram('java', program))
}

test('a Java program with share groups prints the same on both kinds of brokers', {
  skip: without('apache-4.4'),
}, async () => {
  const [ours, apache] = await Promise.all([outcome('ours'), outcome('apache-4.4')])
  assert.deepEqual(ours, apache)
  for (const line of [
    'exactly, the other has one or two: true',
    'exactly, rest: c×1, d×1, e×1',
    'moved back: b×1, c×1',
    'dead letter: reject',
  ])
    assert.ok(ours.includes(line), ours.join('\n'))
})

test('one malformed record keeps Java’s consumer from none of the 9,999 others', {
  skip: without('apache-4.4'),
}, async () => {
  await using broker = await LoneBroker.start('ours', [])
  await using cluster = new Cluster({ bootstrapServers: broker.address })
  await using producer = new Producer(cluster)
  const admin = new Admin(cluster)
  await admin.createTopics([{ name: 'numbers', partitions: 1 }])
  const encoded = (n: number) => (n === 7 ? Buffer.from('seven') : Buffer.from(Int32Array.of(n).buffer))
  for (let first = 0; first < 10_000; first += 100)
    await producer.send(
      Array.from({ length: 100 }, (_, n) => ({ topic: 'numbers', value: encoded(first + n) })),
    )
  const program = [
    '-cp',
    classpath('apache-4.4'),
    pathOf('programs/MalformedJob.java'),
    broker.address,
    '9999',
  ]
  assert.deepEqual(linesOf(await runProgram('java', [...shortLived, ...program])), ['9999'])
  // Java's consumer does not acknowledge the records that it returned just before the malformed one, until
  // their locks have expired and it gets them again.
  const [position] = await queueProgress(cluster, 'adders')
  assert.equal([...unfinishedJobs(position!)].at(-1)?.offset, 7)
})
