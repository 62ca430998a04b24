import { GroupConsumer } from '@vivarium/kafka-client'
import {
  bootstrapServerOrBrokerList,
  clientProperties,
  connectWith,
  warnOfUnused,
} from '../../kafka-tools/client-properties.ts'
import { ignoredOption, mootOption } from '../../tool/options.ts'
import { tool } from '../../tool/tool.ts'

const spec = {
  name: 'kafka-consumer-perf-test',
  about: 'Read records of a topic, and measure the throughput.',
  options: {
    'bootstrap-server': bootstrapServerOrBrokerList,
    topic: { argument: '<name>', about: 'The topic to read.' },
    messages: { argument: '<count>', about: 'Number of records to read.' },
    group: { argument: '<id>', about: 'The consumer group.', default: 'perf-consumer-<number>' },
    'from-latest': { about: 'Start at the end if the group has no offsets, instead of the beginning.' },
    timeout: { argument: '<ms>', about: 'Stop if no record arrives for this long.', default: '10000' },
    'show-detailed-stats': { about: 'Print statistics at intervals.' },
    'reporting-interval': { argument: '<ms>', about: 'Length of the reporting interval.', default: '5000' },
    'hide-header': { about: 'Omit the header line.' },
    'date-format': { argument: '<pattern>', ...ignoredOption('times always have the default format') },
    'consumer.config': { argument: '<file>', about: 'Consumer properties file.' },
    'fetch-size': { argument: '<bytes>', ...ignoredOption('this tool uses the fetch size of its client') },
    'socket-buffer-size': {
      argument: '<bytes>',
      ...mootOption('the operating system sizes the socket buffers'),
    },
    threads: { argument: '<count>', ...ignoredOption('this tool runs one consumer') },
    'num-fetch-threads': { argument: '<count>', ...ignoredOption('this tool runs one consumer') },
    'print-metrics': ignoredOption('this tool does not have the metrics of Java’s client'),
  },
  examples: [
    'kafka-consumer-perf-test.sh --bootstrap-server 127.0.0.1:9092 --topic orders --messages 100000',
    'kafka-consumer-perf-test.sh --bootstrap-server 127.0.0.1:9092 --topic orders --messages 100000 --show-detailed-stats --reporting-interval 1000',
    'kafka-consumer-perf-test.sh --bootstrap-server 127.0.0.1:9092 --topic orders --messages 100000 --json | jq .[0].perSecond',
  ],
} as const

const consumerKeys = [
  'bootstrap.servers',
  'client.id',
  'enable.auto.commit',
  'isolation.level',
  'request.timeout.ms',
  'security.protocol',
]

/** Apache's kafka-consumer-perf-test. */
export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const topic = options.required('topic')
  const bootstrapServers = options.required('bootstrap-server')
  const wanted = options.requiredInteger('messages', { min: 1, max: Number.MAX_SAFE_INTEGER })
  const timeoutMs = options.integer('timeout', { min: 1 }) ?? 10_000
  const intervalMs = options.integer('reporting-interval', { min: 1 }) ?? 5_000
  const isDetailed = options.has('show-detailed-stats')
  const properties = await clientProperties(options.value('consumer.config'))
  warnOfUnused(properties, consumerKeys, io)
  const clientId = 'perf-consumer-client'
  await using cluster = await connectWith(properties, { bootstrapServers, clientId, retryForMs: 10_000 })
  if (!options.has('hide-header')) out.text(`${(isDetailed ? detailedColumns : columns).join(', ')}\n`)
  const reading = new Reading()
  let reported = reading.snapshot()
  // A new topic may be unknown to some brokers for a moment.
  await cluster.retry(() => cluster.topic(topic))
  const commits = properties.get('enable.auto.commit')?.toLowerCase() !== 'false'
  const consumer = new GroupConsumer(cluster, {
    groupId: options.value('group') ?? `perf-consumer-${Math.floor(Math.random() * 100_000)}`,
    topics: [topic],
    startAt: options.has('from-latest') ? 'latest' : 'earliest',
    commits,
    isReadCommitted: properties.get('isolation.level') === 'read_committed',
    onAssigned: () => reading.assigned(),
  })
  try {
    let lastRecordMs = performance.now()
    while (reading.records < wanted && performance.now() - lastRecordMs < timeoutMs) {
      const records = await consumer.poll(100)
      if (records.length > 0) lastRecordMs = performance.now()
      for (const { key, value } of records) reading.add((key?.length ?? 0) + (value?.length ?? 0))
      if (!isDetailed || Date.now() - reported.endMs < intervalMs) continue
      const now = reading.snapshot()
      out.event(now, `${dateTime(now.endMs)}, 0, ${figures(now, reported)}\n`)
      reported = now
    }
    if (commits) await consumer.commit()
  } finally {
    await consumer.close()
  }
  if (reading.records < wanted)
    io.stderr.write(
      `WARNING: Exiting before consuming the expected number of messages: timeout (${timeoutMs} ms) exceeded. You can use the --timeout option to increase the timeout.\n`,
    )
  const total = reading.snapshot()
  if (!isDetailed)
    out.result(total, `${dateTime(total.startMs)}, ${dateTime(total.endMs)}, ${figures(total)}\n`)
})

const fetchColumns = ['rebalance.time.ms', 'fetch.time.ms', 'fetch.MB.sec', 'fetch.nMsg.sec']
const columns = [
  'start.time',
  'end.time',
  'data.consumed.in.MB',
  'MB.sec',
  'data.consumed.in.nMsg',
  'nMsg.sec',
  ...fetchColumns,
]
const detailedColumns = ['time', 'threadId', ...columns.slice(2)]

/** Counts the records that were read, and the time that the group needed to assign partitions. */
class Reading {
  records = 0
  #bytes = 0
  readonly #startMs = Date.now()
  #rebalanceMs = 0

  assigned(): void {
    if (this.#rebalanceMs === 0) this.#rebalanceMs = Date.now() - this.#startMs
  }

  add(bytes: number): void {
    this.records++
    this.#bytes += bytes
  }

  snapshot() {
    const endMs = Date.now()
    return {
      startMs: this.#startMs,
      endMs,
      records: this.records,
      megabytes: this.#bytes / 1024 ** 2,
      perSecond: perSecond(this.records, endMs - this.#startMs),
      rebalanceMs: this.#rebalanceMs,
    }
  }
}

type Snapshot = ReturnType<Reading['snapshot']>

function perSecond(amount: number, ms: number): number {
  return (amount * 1000) / Math.max(1, ms)
}

/** Formats the totals, and the rates since `last`. */
function figures(now: Snapshot, last = { endMs: now.startMs, megabytes: 0, records: 0, rebalanceMs: 0 }) {
  const ms = now.endMs - last.endMs
  const rebalanceMs = now.rebalanceMs - last.rebalanceMs
  const fetchMs = ms - rebalanceMs
  const rate = (of: 'megabytes' | 'records', inMs: number) => perSecond(now[of] - last[of], inMs).toFixed(4)
  const overall = [now.megabytes.toFixed(4), rate('megabytes', ms), now.records, rate('records', ms)]
  return [...overall, rebalanceMs, fetchMs, rate('megabytes', fetchMs), rate('records', fetchMs)].join(', ')
}

/** Formats a local time as `2026-12-17 09:30:00:123`. */
function dateTime(ms: number): string {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString()
  return `${local.slice(0, 10)} ${local.slice(11, 19)}:${local.slice(20, 23)}`
}
