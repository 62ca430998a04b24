import { type Cluster, Producer, type ProducerOptions, TransactionalProducer } from '@vivarium/kafka-client'
import { compressionTypes } from '@vivarium/kafka-protocol'
import { decodeInput } from '../../input-encoding.ts'
import {
  clientProperties,
  connectWith,
  milliseconds,
  warnOfUnused,
} from '../../kafka-tools/client-properties.ts'
import { countPartitions } from '../../kafka-tools/count-partitions.ts'
import { Latencies } from '../../load/latencies.ts'
import { type LoadResult, type ProducerLoad, produceLoad } from '../../load/producer-load.ts'
import { ignoredOption, UsageError } from '../../tool/options.ts'
import type { Output } from '../../tool/output.ts'
import { type Given, ToolError, tool } from '../../tool/tool.ts'
import { readNamedFile } from '../../tool/tool-error.ts'

const spec = {
  name: 'kafka-producer-perf-test',
  about: 'Produce records to a topic, and measure throughput and latency.',
  options: {
    topic: { argument: '<name>', about: 'The topic to write to.' },
    'num-records': { argument: '<count>', about: 'Number of records.' },
    'record-size': { argument: '<bytes>', about: 'Size of each record.' },
    'payload-file': {
      argument: '<file>',
      about: 'Take the records at random from this file, instead of --record-size.',
    },
    'payload-delimiter': {
      argument: '<text>',
      about: 'Separates the records in --payload-file.',
      default: '\\n',
    },
    'payload-monotonic': { about: 'Write increasing numbers, instead of --record-size.' },
    throughput: { argument: '<records/s>', about: 'Maximum records per second; -1 for no limit.' },
    'producer-props': {
      argument: '<key=value …>',
      isList: true,
      about: 'Producer properties, such as bootstrap.servers=127.0.0.1:9092 acks=all.',
    },
    'producer.config': { argument: '<file>', about: 'Producer properties file.' },
    'transactional-id': { argument: '<id>', about: 'Produce in transactions with this transactional id.' },
    'transaction-duration-ms': {
      argument: '<ms>',
      about: 'Duration of each transaction.',
      default: '3000',
    },
    'print-metrics': ignoredOption('this tool does not have the metrics of Java’s client'),
  },
  examples: [
    'kafka-producer-perf-test.sh --topic orders --num-records 100000 --record-size 100 --throughput -1 --producer-props bootstrap.servers=127.0.0.1:9092',
    'kafka-producer-perf-test.sh --topic orders --num-records 100000 --record-size 100 --throughput 5000 --producer-props bootstrap.servers=127.0.0.1:9092 acks=all compression.type=lz4',
    'kafka-producer-perf-test.sh --topic orders --num-records 1000 --payload-file orders.json --throughput -1 --producer.config client.properties',
  ],
} as const

type Options = Given<typeof spec>

export const producerKeys = [
  'acks',
  'bootstrap.servers',
  'buffer.memory',
  'client.id',
  'compression.type',
  'delivery.timeout.ms',
  'enable.idempotence',
  'request.timeout.ms',
  'security.protocol',
  'transactional.id',
]
const windowMs = 5_000

/** Apache's kafka-producer-perf-test. */
export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const topic = options.required('topic')
  const count = options.requiredInteger('num-records', { min: 1, max: Number.MAX_SAFE_INTEGER })
  const throughput = options.requiredInteger('throughput', { min: -1 })
  const value = await valuesOf(options)
  const properties = await clientProperties(
    options.value('producer.config'),
    options.values('producer-props'),
  )
  warnOfUnused(properties, producerKeys, io)
  const bootstrapServers = properties.get('bootstrap.servers')
  if (bootstrapServers === undefined)
    throw new UsageError('No broker is specified: add bootstrap.servers=host:port to --producer-props')
  const clientId = 'perf-producer-client'
  await using cluster = await connectWith(properties, { bootstrapServers, clientId, retryForMs: 10_000 })
  const load = {
    topic,
    count,
    value,
    recordsPerSecond: throughput < 1 ? Infinity : throughput,
    maxPendingBytes: Number(properties.get('buffer.memory') ?? 32 * 1024 * 1024),
    onProgress: reportWindows(out),
  }
  const settings = producerOptions(properties)
  await countPartitions(cluster, topic)
  // As in Apache's tool, a duration alone enables transactions, and the duration 0 disables them.
  const namedId = options.value('transactional-id') ?? properties.get('transactional.id')
  const transactionMs =
    options.integer('transaction-duration-ms', { min: 0 }) ?? (namedId === undefined ? 0 : 3_000)
  const transactionalId = namedId ?? 'performance-producer-default-transactional-id'
  const result =
    transactionMs === 0
      ? await produceLoad(cluster, new Producer(cluster, settings), load)
      : await inTransactions(cluster, { ...settings, transactionalId }, transactionMs, load)
  out.event(figures(result, result.elapsedMs), totalLine(result))
})

async function inTransactions(
  cluster: Cluster,
  settings: ProducerOptions & { transactionalId: string },
  transactionMs: number,
  load: ProducerLoad,
): Promise<LoadResult> {
  const producer = new TransactionalProducer(cluster, settings)
  await producer.start()
  let commitAtMs = performance.now() + transactionMs
  const beforeAdding = async () => {
    if (performance.now() < commitAtMs) return
    await producer.commit()
    commitAtMs = performance.now() + transactionMs
  }
  const result = await produceLoad(cluster, producer, { ...load, beforeAdding })
  await producer.commit()
  return result
}

async function valuesOf(options: Options): Promise<(index: number) => Uint8Array> {
  const sources = options.among(['record-size', 'payload-file', 'payload-monotonic'])
  if (sources.length !== 1)
    throw new UsageError('one of the arguments --record-size --payload-file --payload-monotonic is required')
  const file = options.value('payload-file')
  if (file !== null) {
    const lines = await linesOf(file, options.value('payload-delimiter') ?? '\\n')
    return () => lines[Math.floor(Math.random() * lines.length)]!
  }
  const size = options.integer('record-size', { min: 1, max: 512 * 1024 })
  if (size === null) return index => Buffer.from(String(index))
  const value = Buffer.from(Array.from({ length: size }, () => 65 + Math.floor(Math.random() * 26)))
  return () => value
}

async function linesOf(file: string, delimiter: string): Promise<Buffer[]> {
  const lines = decodeInput(await readNamedFile(file))
    .split(delimiter.replaceAll('\\n', '\n').replaceAll('\\t', '\t'))
    .filter(line => line !== '')
  if (lines.length === 0) throw new ToolError('Payload file does not exist or empty file provided.')
  return lines.map(line => Buffer.from(line))
}

function producerOptions(properties: ReadonlyMap<string, string>): ProducerOptions {
  const acks = properties.get('acks') ?? 'all'
  const wanted = { all: 'all', '-1': 'all', 1: 1, 0: 0 }[acks] as ProducerOptions['acks'] | undefined
  if (wanted === undefined) throw new UsageError(`acks takes all, 1 or 0, not ${acks}`)
  const codec = properties.get('compression.type') ?? 'none'
  const compression = compressionTypes.find(type => type === codec)
  if (compression === undefined)
    throw new UsageError(`compression.type takes ${compressionTypes.join(', ')}, not ${codec}`)
  return {
    acks: wanted,
    compression,
    isIdempotent: properties.get('enable.idempotence') !== 'false' && wanted === 'all',
    deliveryTimeoutMs: milliseconds(properties, 'delivery.timeout.ms', 120_000),
  }
}

type Measured = Omit<LoadResult, 'elapsedMs'>

/** Returns a listener that prints a line of figures every five seconds. */
function reportWindows(out: Output): NonNullable<ProducerLoad['onProgress']> {
  let window: Measured = { records: 0, bytes: 0, latencies: new Latencies() }
  let startedMs = performance.now()
  return ({ records, bytes, ms }) => {
    window.records += records
    window.bytes += bytes
    window.latencies.add(ms, records)
    const elapsedMs = performance.now() - startedMs
    if (elapsedMs < windowMs) return
    const { perSecond, megabytesPerSecond, avgMs, maxMs } = figures(window, elapsedMs)
    out.event(
      figures(window, elapsedMs),
      `${window.records} records sent, ${perSecond.toFixed(1)} records/sec (${megabytesPerSecond.toFixed(2)} MB/sec), ${avgMs.toFixed(1)} ms avg latency, ${maxMs.toFixed(1)} ms max latency.\n`,
    )
    window = { records: 0, bytes: 0, latencies: new Latencies() }
    startedMs = performance.now()
  }
}

function figures({ records, bytes, latencies }: Measured, elapsedMs: number) {
  return {
    records,
    perSecond: (records * 1000) / elapsedMs,
    megabytesPerSecond: (bytes * 1000) / elapsedMs / 1024 ** 2,
    avgMs: latencies.meanMs,
    maxMs: latencies.maxMs,
  }
}

function totalLine(result: LoadResult): string {
  const { records, perSecond, megabytesPerSecond, avgMs, maxMs } = figures(result, result.elapsedMs)
  const at = (share: number) => Math.round(result.latencies.percentile(share))
  return `${records} records sent, ${perSecond.toFixed(6)} records/sec (${megabytesPerSecond.toFixed(2)} MB/sec), ${avgMs.toFixed(2)} ms avg latency, ${maxMs.toFixed(2)} ms max latency, ${at(0.5)} ms 50th, ${at(0.95)} ms 95th, ${at(0.99)} ms 99th, ${at(0.999)} ms 99.9th.\n`
}
