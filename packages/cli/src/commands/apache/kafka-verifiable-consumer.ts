import { GroupConsumer, type ReceivedRecord, type TopicPartition } from '@vivarium/kafka-client'
import { bootstrapServerOrBrokerList, securityIn } from '../../kafka-tools/client-properties.ts'
import { connectTo } from '../../kafka-tools/cluster.ts'
import { UsageError } from '../../tool/options.ts'
import { tool } from '../../tool/tool.ts'
import { untilSignal } from '../../until-signal.ts'

const spec = {
  name: 'kafka-verifiable-consumer',
  about: 'Read a topic as a member of a group, and print a line of JSON for each event. For tests.',
  endsWithReader: true,
  options: {
    'bootstrap-server': bootstrapServerOrBrokerList,
    topic: { argument: '<name>', about: 'The topic to read.' },
    'group-id': { argument: '<id>', about: 'The consumer group.' },
    'group-instance-id': { argument: '<id>', about: 'Group instance id, for static membership (KIP-345).' },
    'max-messages': { argument: '<count>', about: 'Stop after this many; -1 for no limit.', default: '-1' },
    'session-timeout': {
      argument: '<ms>',
      about: 'Session timeout: after this long without a heartbeat, other members take over.',
      default: '30000',
    },
    'reset-policy': {
      argument: '<earliest|latest>',
      about: 'Where to start in partitions without a committed offset.',
      default: 'earliest',
    },
    verbose: { about: 'Also print each record.' },
    'consumer.config': { argument: '<file>', about: 'Consumer properties file.' },
  },
  unsupported: {
    'assignment-strategy': 'this tool cannot load Java classes, and uses the default assignor',
    'enable-autocommit': 'this tool commits after each poll, and reports each commit',
    'group-protocol': 'this tool uses the default protocol of its client',
    'group-remote-assignor': 'this tool uses the default assignor',
  },
  examples: [
    'kafka-verifiable-consumer.sh --bootstrap-server 127.0.0.1:9092 --topic orders --group-id test --max-messages 1000',
    'kafka-verifiable-consumer.sh --bootstrap-server 127.0.0.1:9092 --topic orders --group-id test --verbose',
    'kafka-verifiable-consumer.sh --bootstrap-server 127.0.0.1:9092 --topic orders --group-id test | jq .name',
  ],
} as const

/** Apache's kafka-verifiable-consumer. */
export const run = tool<keyof typeof spec.options>(spec, async (options, io) => {
  const bootstrapServers = options.required('bootstrap-server')
  const [topic, groupId] = [options.required('topic'), options.required('group-id')]
  const maxMessages = options.integer('max-messages') ?? -1
  const startAt = options.value('reset-policy') ?? 'earliest'
  if (startAt !== 'earliest' && startAt !== 'latest')
    throw new UsageError('--reset-policy takes earliest or latest')
  const sessionTimeoutMs = options.integer('session-timeout', { min: 1 }) ?? 30_000
  const security = await securityIn(options.value('consumer.config'), io)
  const say = (name: string, more: object = {}) =>
    io.stdout.write(`${JSON.stringify({ timestamp: Date.now(), name, ...more })}\n`)

  await using cluster = await connectTo({
    bootstrapServers,
    clientId: 'vivarium-verifiable-consumer',
    retryForMs: 30_000,
    ...security,
  })
  using stop = untilSignal()
  say('startup_complete')
  let owned: readonly TopicPartition[] = []
  const consumer = new GroupConsumer(cluster, {
    groupId,
    groupInstanceId: options.value('group-instance-id'),
    topics: [topic],
    startAt,
    isReadCommitted: false,
    sessionTimeoutMs,
    onAssigned: partitions => {
      if (owned.length > 0) say('partitions_revoked', { partitions: owned })
      owned = partitions
      say('partitions_assigned', { partitions })
    },
  })
  let read = 0
  while (!stop.isOver && (maxMessages < 0 || read < maxMessages)) {
    const all = await consumer.poll(100)
    const records = maxMessages < 0 ? all : all.slice(0, maxMessages - read)
    consumer.giveBack(all.slice(records.length))
    if (records.length === 0) continue
    read += records.length
    const summaries = summariesOf(records)
    say('records_consumed', { count: records.length, partitions: summaries })
    if (options.has('verbose'))
      for (const { partition, offset, key, value } of records)
        say('record_data', {
          topic,
          partition,
          offset,
          key: key && String(key),
          value: value && String(value),
        })
    await consumer.commit()
    const offsets = summaries.map(({ partition, maxOffset }) => ({ topic, partition, offset: maxOffset + 1 }))
    say('offsets_committed', { offsets, success: true })
  }
  await consumer.close()
  if (owned.length > 0) say('partitions_revoked', { partitions: owned })
  say('shutdown_complete')
})

function summariesOf(records: readonly ReceivedRecord[]) {
  return [...Map.groupBy(records, ({ partition }) => partition)].map(([partition, list]) => ({
    topic: list[0]!.topic,
    partition,
    count: list.length,
    minOffset: list[0]!.offset,
    maxOffset: list.at(-1)!.offset,
  }))
}
