import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, JobQueue, Producer } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { Exporter } from '../src/server/exporter.ts'

test('Prometheus gets the lag of consumer groups and queues, under the names of Kafka Exporter', async () => {
  await using servers = await startCluster()
  await servers.createTopic('mails')
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  await using producer = new Producer(cluster)
  await producer.send(['a', 'b', 'c'].map(value => ({ topic: 'mails', value })))
  await new Admin(cluster).alterConsumerGroupOffsets('readers', [{ topic: 'mails', partition: 0, offset: 1 }])
  const queue = new JobQueue(cluster, { groupId: 'postmen', topics: ['mails'], startAt: 'earliest' })
  for await (const { accept } of queue) {
    accept()
    break
  }
  const text = await new Exporter(cluster, () => new Map([['readers', 2]])).text()
  const value = (series: string) =>
    text
      .split('\n')
      .find(line => line.startsWith(`${series} `))
      ?.split(' ')[1]
  const readers = 'consumergroup="readers",topic="mails"'
  assert.equal(value('kafka_brokers'), '1')
  assert.equal(value(`kafka_consumergroup_lag{${readers},partition="0"}`), '2')
  assert.equal(value(`kafka_consumergroup_lag_sum{${readers}}`), '2')
  assert.equal(value(`kafka_consumergroup_current_offset{${readers},partition="0"}`), '1')
  assert.equal(value('kafka_consumergroup_members{consumergroup="readers"}'), '2')
  assert.equal(value('kafka_topic_partition_current_offset{topic="mails",partition="0"}'), '3')
  assert.match(text, /kafka_consumergroup_lag\{consumergroup="postmen",topic="mails",partition="0"\} [23]\n/)
})
