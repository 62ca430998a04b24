import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  Admin,
  type ClientWarning,
  type Cluster,
  DamagedRecordsError,
  GroupConsumer,
  type ReceivedRecord,
  readTopics,
  type TopicPartition,
} from '@vivarium/kafka-client'
import { type Fetched, PartitionReader } from '@vivarium/kafka-client/internal'
import { CorruptBatchError } from '@vivarium/kafka-protocol'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import type { CommandIo } from '../../../io.ts'
import { connectTo } from '../../../kafka-tools/cluster.ts'
import {
  availableExtents,
  availableOffsetsAt,
  earliest,
  latest,
  noteUnavailable,
  partitionsOf,
} from '../../../kafka-tools/offsets.ts'
import { topicFilter } from '../../../kafka-tools/topic-names.ts'
import { topicNames } from '../../../kafka-tools/topics-by-broker.ts'
import type { Output } from '../../../tool/output.ts'
import { suggestion } from '../../../tool/suggestion.ts'
import { ToolError, tool } from '../../../tool/tool.ts'
import { type Name, type Settings, settingsOf, spec } from './consumer-options.ts'
import { lastRecords } from './last-records.ts'
import { OpenTransactions } from './open-transactions.ts'
import { Printing } from './printing.ts'
import type { PrintableRecord } from './record-printer.ts'

const commitIntervalMs = 5_000
/** Bounds the memory of a poll, because a fetch of small or compressed records can hold a million. */
const maxRecords = 10_000
/** Channel on which the client reports problems from which it tries to recover. */
const warnings = 'vivarium:kafka-client:warning'
/** Interval at which the reader checks whether printing has ended. */
const pollMs = 250

/**
 * Apache's kafka-console-consumer. On Ctrl-C it commits the offsets of printed records and leaves the group.
 */
export const run = tool<Name>(spec, async (options, io, out) => {
  out.printsEvents = true
  const settings = await settingsOf(options, io)
  const { servers: bootstrapServers, clientId, requestTimeoutMs, security } = settings
  await using cluster = await connectTo({ bootstrapServers, clientId, requestTimeoutMs, ...security })
  const printing = new Printing(settings, io)
  try {
    const topics = await topicsOf(cluster, settings, printing, io)
    if (topics.length === 0) return
    const transactions = await transactionsToReport(cluster, settings, topics, io)
    const stopsAtEnd = settings.untilEnd || settings.last !== null
    if (stopsAtEnd) await transactions?.report()
    using _watch = stopsAtEnd ? null : transactions?.watch(settings.timeoutMs)
    if (settings.groupId !== null && settings.partition === null)
      await readAsMember(cluster, settings, settings.groupId, topics, printing, io)
    else await readAlone(cluster, settings, topics, printing, io, out)
  } finally {
    await printing.finish()
  }
})

/**
 * Returns the topics to read. If the topic that `--topic` names does not exist, waits until the topic is
 * created. The name may be misspelt, and fetching right away could make a broker auto-create a topic with
 * that name.
 */
async function topicsOf(
  cluster: Cluster,
  settings: Settings,
  printing: Printing,
  io: CommandIo,
): Promise<string[]> {
  for (const name of settings.topics) {
    const exists = async () => ((await cluster.refresh([name]))[0]?.partitions.length ?? 0) > 0
    let isKnown = await exists()
    if (!isKnown) {
      const hint = suggestion(name, await topicNames(cluster))
      if (settings.last !== null || settings.untilEnd)
        throw new ToolError(`Topic '${name}' does not exist${hint}`)
      io.stderr.write(`WARN Topic '${name}' does not exist yet${hint ? `${hint} ` : '. '}Waiting for it.\n`)
    }
    while (!isKnown && !printing.isOver) {
      await printing.orEnd(sleep(pollMs))
      isKnown = await exists()
    }
    if (!isKnown) return []
  }
  if (settings.pattern === null) return [...settings.topics]
  const names = (await topicNames(cluster)).filter(topicFilter(settings.pattern, true))
  if (names.length === 0) throw new ToolError(`No topic matches ${settings.pattern}`)
  return names
}

/** Returns null if open transactions hold nothing back, and under Apache's name, whose tool does not report them. */
async function transactionsToReport(
  cluster: Cluster,
  settings: Settings,
  topics: readonly string[],
  io: CommandIo,
): Promise<OpenTransactions | null> {
  if (!io.isShortName || !settings.isReadCommitted) return null
  return new OpenTransactions(cluster, await wantedPartitions(cluster, settings, topics), io)
}

async function wantedPartitions(
  cluster: Cluster,
  settings: Settings,
  topics: readonly string[],
): Promise<TopicPartition[]> {
  const all = await partitionsOf(cluster, topics)
  return all.filter(({ partition }) => settings.partition === null || partition === settings.partition)
}

async function readAlone(
  cluster: Cluster,
  settings: Settings,
  topics: readonly string[],
  printing: Printing,
  io: CommandIo,
  out: Output,
): Promise<void> {
  const wanted = await wantedPartitions(cluster, settings, topics)
  if (wanted.length === 0) throw new ToolError(`Topic ${topics[0]} has no partition ${settings.partition}`)
  if (settings.last !== null) return await printLast(cluster, wanted, settings, printing, out)
  const lateStart = settings.sinceMs ?? (settings.start === earliest ? 'earliest' : Date.now())
  const offsets = await startingOffsets(cluster, wanted, settings)
  if (settings.untilEnd) return await printUntilEnd(cluster, wanted, offsets, settings, printing, out)
  if (io.isShortName && io.isTty && settings.start === latest && settings.sinceMs === null)
    io.stderr.write('Waiting for new records. For earlier ones, add --from-beginning or --last 10.\n')
  const outOfRange = settings.start === earliest ? 'earliest' : 'latest'
  const { isReadCommitted } = settings
  const reader = new PartitionReader(cluster, { isReadCommitted, outOfRange, awaitsPartitions: true })
  for (const partition of wanted) {
    const offset = offsets.get(partitionName(partition))
    if (offset === undefined) reader.addLater(partition, lateStart)
    else reader.add(partition, offset)
  }
  let lastProblem = ''
  const warn = (problem: string) => {
    if (problem !== lastProblem && !printing.isOver) io.stderr.write(`WARN ${problem}\n`)
    lastProblem = problem
  }
  const listener = (event: unknown) => warn((event as ClientWarning).message)
  subscribe(warnings, listener)
  try {
    while (!printing.isOver) {
      for (const fetched of (await printing.orEnd(reader.poll(pollMs))) ?? [])
        await printing.print(soundRecords(fetched, warn))
      await printing.flush()
    }
  } finally {
    unsubscribe(warnings, listener)
    reader.close()
  }
}

/** Omits the partitions that are unavailable. */
async function startingOffsets(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  { start, sinceMs }: Settings,
): Promise<Map<string, number>> {
  if (start >= 0) return new Map(partitions.map(partition => [partitionName(partition), start]))
  if (sinceMs === null) return availableOffsetsAt(cluster, partitions, start)
  const [offsets, ends] = await Promise.all([
    availableOffsetsAt(cluster, partitions, sinceMs),
    availableOffsetsAt(cluster, partitions, latest),
  ])
  // −1: all records are older.
  return new Map(
    [...offsets]
      .filter(([name]) => ends.has(name))
      .map(([name, offset]) => [name, offset < 0 ? ends.get(name)! : offset]),
  )
}

async function printUntilEnd(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  starts: ReadonlyMap<string, number>,
  { isReadCommitted }: Settings,
  printing: Printing,
  out: Output,
): Promise<void> {
  const isAvailable = (tp: TopicPartition) => starts.has(partitionName(tp))
  const from = [...Map.groupBy(partitions.filter(isAvailable), ({ topic }) => topic)].map(
    ([topic, list]) => ({
      topic,
      offsets: new Map(list.map(tp => [tp.partition, starts.get(partitionName(tp))!])),
    }),
  )
  const printAll = async () => {
    for await (const records of readTopics(cluster, from, { isReadCommitted, untilEnd: true })) {
      await printing.print(records)
      if (printing.isOver) return
    }
  }
  await printing.orEnd(printAll())
  noteUnavailable(
    out,
    partitions.filter(tp => !isAvailable(tp)),
  )
}

async function printLast(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  { last, isReadCommitted, search }: Settings,
  printing: Printing,
  out: Output,
): Promise<void> {
  const { extents, unavailable } = await availableExtents(cluster, partitions)
  const matches = search && ((record: ReceivedRecord) => search.matches(record))
  const records = await printing.orEnd(
    lastRecords(cluster, extents, { count: last!, isReadCommitted, matches }),
  )
  await printing.print(records ?? [])
  noteUnavailable(out, unavailable)
}

/**
 * Yields the fetched records, but skips records that were already invalid when they were written. No consumer
 * can ever read such records, so a retry would not help.
 */
function* soundRecords(
  { topic, partition, records }: Fetched,
  warn: (problem: string) => void,
): Generator<PrintableRecord> {
  for (;;)
    try {
      while (records.next()) {
        const { offset, key, value, headers, timestampType, timestampMs } = records
        yield { topic, partition, offset, key, value, headers, timestampType, timestampMs }
      }
      return
    } catch (error) {
      if (!(error instanceof DamagedRecordsError)) throw error
      const { firstOffset, nextOffset, cause } = error
      const problem = (cause as Error).message
      // A record corrupted in transit may be read correctly the next time.
      if (cause instanceof CorruptBatchError)
        throw new ToolError(`${topic}-${partition} at offset ${firstOffset}: ${problem}`)
      const range = `offsets ${firstOffset} to ${nextOffset - 1}`
      warn(`${topic}-${partition}: ${range} cannot be read and are skipped: ${problem}`)
    }
}

/** Reads as a member of a group. */
async function readAsMember(
  cluster: Cluster,
  settings: Settings,
  groupId: string,
  topics: readonly string[],
  printing: Printing,
  io: CommandIo,
): Promise<void> {
  const { isReadCommitted, commits } = settings
  const startAt = settings.start === earliest ? 'earliest' : 'latest'
  // A member that exits without leaving blocks the group until its session times out.
  await using consumer = new GroupConsumer(cluster, {
    groupId,
    topics,
    startAt,
    isReadCommitted,
    commits,
    commitIntervalMs,
    maxRecords,
  })
  while (!printing.isOver) {
    const records = await consumer.poll(pollMs)
    const takenCount = await printing.print(records)
    if (takenCount < records.length) consumer.giveBack(records.slice(takenCount))
    await printing.flush()
  }
  if (!commits) return
  const settling = printing.isOutputClosed ? rewind(cluster, consumer, groupId) : consumer.commit()
  await settling.catch(error => io.stderr.write(`WARN ${error.message}\n`))
}

/** Returns to the committed offsets, so that leaving does not commit the records that a closed pipe has discarded. */
async function rewind(cluster: Cluster, consumer: GroupConsumer, groupId: string): Promise<void> {
  const committed = await new Admin(cluster).listConsumerGroupOffsets(groupId)
  const assigned = new Set(consumer.assignment.map(partitionName))
  for (const position of committed) if (assigned.has(partitionName(position))) consumer.seek(position)
}
