import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { buildBatch, describeLogDirs, errorCode, errorName, produce } from '@vivarium/kafka-protocol'
import type { Options } from './options.ts'
import { type Figure, less, type Row } from './results.ts'
import { inRounds, turnsOf } from './rounds.ts'
import { Servers } from './servers.ts'
import { type Side, withoutKraft } from './sides.ts'
import { create } from './topics.ts'

export const method =
  'One broker with two cleaner threads and the default 128 MiB for keys compacts one partition. Every fifth batch of keys is written twice. ' +
  'A partition with a million keys warms the broker up. The time is that of both servers, from the change of `cleanup.policy` until the whole log is clean.'

const batchSize = 10_000
/** Records of this age are in another segment than a new one. */
const ageMs = 8 * 86_400_000
const timeoutMs = 600_000

const workload = 'compaction of 10 million keys: CPU'

export async function* measure(options: Options): AsyncGenerator<Row> {
  if (options.isWanted(workload))
    yield* await inRounds(options, turnsOf(withoutKraft(options.sides), measureOne))
}

async function measureOne(side: Side): Promise<Figure[]> {
  await using servers = new Servers(side)
  const { plain } = (await servers.startCluster(1))[0]!
  const configs = { 'retention.ms': '-1', 'retention.bytes': '-1', 'min.cleanable.dirty.ratio': '0' }
  await create(
    plain,
    1,
    ['warm-up', 'keys'].map(name => ({ name, partitions: 1, configs })),
  )
  await using cluster = new Cluster({ bootstrapServers: `127.0.0.1:${plain}` })
  await new Admin(cluster).alterConfigs(
    { type: 'broker', name: '0' },
    { 'log.cleaner.threads': '2', 'log.cleaner.backoff.ms': '500' },
  )
  await compact(servers, cluster, 'warm-up', 1_000_000)
  return [less(workload, 's', await compact(servers, cluster, 'keys', 10_000_000))]
}

/** Fills a topic and has it compacted. Resolves to the CPU seconds of the compaction. */
async function compact(servers: Servers, cluster: Cluster, topic: string, keys: number): Promise<number> {
  const numbers = Array.from({ length: keys / batchSize }, (_, number) => number)
  for (const number of [...numbers, ...numbers.filter(one => one % 5 === 0)])
    await write(cluster, topic, number, Date.now() - ageMs)
  const endOffset = await write(cluster, topic, 0, Date.now())
  const { results } = await cluster.any(describeLogDirs, { topics: [] })
  const checkpoint = join(results[0]!.logDir, 'cleaner-offset-checkpoint')
  await servers.quiet()
  const before = servers.cpuSeconds()
  await new Admin(cluster).alterConfigs({ type: 'topic', name: topic }, { 'cleanup.policy': 'compact' })
  const deadlineMs = performance.now() + timeoutMs
  while (!existsSync(checkpoint) || !readFileSync(checkpoint, 'utf8').includes(`${topic} 0 ${endOffset}\n`)) {
    if (performance.now() > deadlineMs)
      throw new Error(`${topic} is not compacted after ${timeoutMs / 1000} s`)
    await delay(100)
  }
  return servers.cpuSeconds() - before
}

const value = Buffer.alloc(16, 'v')

/** Writes the batch of keys with this number. Resolves to its offset. */
async function write(cluster: Cluster, name: string, number: number, timestampMs: number): Promise<number> {
  const records = buildBatch({
    records: Array.from({ length: batchSize }, (_, i) => ({
      key: Buffer.from(`customer-${number * batchSize + i}`),
      value,
      timestampMs,
    })),
  })
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  const { responses } = await cluster.any(produce, { acks: -1, timeoutMs, topicData })
  const { errorCode: code, baseOffset } = responses[0]!.partitionResponses[0]!
  if (code !== errorCode.NONE) throw new Error(`could not write to ${name}: ${errorName(code)}`)
  return baseOffset
}
