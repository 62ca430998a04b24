/**
 * Publishes the entries of one log file to Kafka.
 *
 * The most valuable lines are written while Kafka is down, possibly for hours. The shipper therefore uses the
 * log file itself as its buffer. The shipper needs no checkpoint file either, because each record contains
 * its position in the log. After a failure, the shipper finds its newest record in the topics, and resumes
 * from that record's position.
 *
 * Invariants:
 * - The next batch is sent only after the previous batch has been acknowledged. Otherwise, resuming after the
 *   newest record could skip entries.
 * - A failure of the monitor or the brokers loses no entries while the log's files exist. Lines that are
 *   rotated away before they are published are reported through `onLoss`.
 *
 * Delivery is at least once. An entry can be duplicated in two cases. First, a crashed monitor's produce
 * request may reach the broker after the next monitor has read the topic. Second, the log's newest record may
 * not be among the topic's last `deepestTail` records. The shipper logs a warning in the second case.
 */

import { type Clock, type Log, sleep } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { Position } from '../collect/log-files/log-follower.ts'
import { isParsed, LogReader, type PublishedLog, positionOf } from '../collect/log-files/log-reader.ts'
import { LogRelay, type Run } from '../collect/log-files/log-relay.ts'
import type { FollowedLog } from '../collect/log-sources.ts'
import { auditRecordOf, isAuditEntry, withoutHashes } from '../collect/zookeeper/audit-event.ts'
import type { DeadLetter, LogRecord } from '../records.ts'
import { topics } from '../topic-names.ts'
import { type Connection, type Outgoing, objectIn, type Sendable } from './connection.ts'
import { jsonOf } from './record-json.ts'
import { type OutgoingText, RelayedRuns } from './relayed-runs.ts'

/** Records read from the end of each topic at startup, to find out what has been published. */
const firstTail = 1_000
const deepestTail = 1_000_000
const quietMs = 250
/** The shipper checks its file at least this often. */
const idleMs = 3_000
/**
 * The alert rules have their own log reader, which passes its parsed entries on to this shipper. The shipper
 * waits this long for these entries before it reads the file itself. The rules' reader passes on a log's last
 * entry only after two polls without new data.
 */
const relayMs = 1_000
/**
 * Matches the line with which a Vivarium server reports the lines that it dropped while its log was not
 * writable.
 */
const unwritten = /^(\d+) log lines are missing here/m

/** Follows one log file, and produces a record for each entry. */
export class LogShipper {
  readonly #source: FollowedLog
  readonly #connection: Connection
  readonly #clock: Clock
  readonly #log: Log
  readonly #onLoss: (problem: string) => void
  #wakeUp = new AbortController()

  constructor(
    source: FollowedLog,
    connection: Connection,
    { clock, log }: { clock: Clock; log: Log },
    onLoss: (problem: string) => void,
  ) {
    this.#onLoss = onLoss
    this.#source = source
    this.#connection = connection
    this.#clock = clock
    this.#log = log
    connection.signal.addEventListener('abort', () => this.wake())
  }

  /** Call it when the file has grown. */
  wake(): void {
    // Pass a reason, because `abort()` would otherwise create an exception with a stack trace on every call.
    this.#wakeUp.abort('the log has grown')
  }

  /** Resolves when the connection is closed or the log is removed. */
  async run(): Promise<void> {
    await this.#connection.retry(`publish the log of ${this.#source.name}`, async () => {
      const position = await this.#findPublished()
      const world = { files: this.#source.files, clock: this.#clock }
      const reader = new LogReader(this.#source, world, { position, onGap: this.#onLoss })
      await this.#ship(reader).finally(() => reader.close())
    })
  }

  async #ship(reader: LogReader): Promise<void> {
    const { relay = new LogRelay() } = this.#source
    const runs = new RelayedRuns(record => outgoingOf(this.#source, record))
    const listener = (run: Run) => {
      // Do not cache a batch that contains a server's "N log lines are missing here" notice. The shipper then
      // reads the batch from the file, which is the only path that reports the loss.
      if (run.records.some(record => unwrittenLinesIn(record) !== undefined)) runs.skip(run)
      else runs.add(run)
    }
    relay.listener = listener
    try {
      while (!this.#connection.signal.aborted && !this.#source.removed?.aborted) {
        this.#wakeUp = new AbortController()
        const { signal } = this.#wakeUp
        const { position } = reader
        const taken = position && runs.takeAfter(position)
        if (position !== null && taken !== null) {
          const last = { file: position.file, offset: taken.offset, end: taken.end }
          if (reader.skipTo(last, relay.isAtEnd && runs.isNewest(last))) {
            await this.#send(taken.records)
            continue
          }
        }
        // Wait for the relay to deliver the next entries, so that the same lines are not parsed twice.
        if (position !== null && relay.hasMore && runs.isNewest(position)) {
          await sleep(this.#clock, relayMs, signal)
          if (signal.aborted) continue
        }
        await this.#shipChunk(reader, signal)
      }
    } finally {
      // Remove only our own listener. After a restart of the publisher, a new shipper may already have
      // replaced it.
      if (relay.listener === listener) relay.listener = null
    }
  }

  /** Reads and publishes the next entries, and waits at the end of the log. */
  async #shipChunk(reader: LogReader, wakeUp: AbortSignal): Promise<void> {
    const { name } = this.#source
    // A file that cannot be read is reported by the LogWatcher, and is no reason to search the topic again.
    const { entries, isCaughtUp } = await reader.poll().catch(error => {
      reportIfBug(error)
      return { entries: [], isCaughtUp: true }
    })
    const records: Outgoing[] = []
    for (const { record } of entries) {
      const count = unwrittenLinesIn(record)
      if (count !== undefined) this.#onLoss(`${name} could not write ${count} lines`)
      const outgoing = outgoingOf(this.#source, record)
      if (outgoing !== null) records.push(outgoing)
    }
    await this.#send(records)
    if (isCaughtUp) await sleep(this.#clock, reader.hasOpenEntry ? quietMs : idleMs, wakeUp)
  }

  /**
   * Sends records in order, and begins a new batch wherever the topic changes. Kafka keeps no order between
   * the log's topic and the dead letter topic, so it could store a mixed batch without its earlier records.
   */
  async #send(records: readonly Sendable[]): Promise<void> {
    let start = 0
    for (let end = 1; end <= records.length; end++) {
      if (records[end]?.topic === records[start]!.topic) continue
      await this.#connection.send(`log ${this.#source.name}`, records.slice(start, end))
      start = end
    }
  }

  /** The position of the newest published entry, from the ends of the topics. */
  async #findPublished(): Promise<Position | null> {
    const [entry, letter] = await Promise.all([
      this.#newestIn(this.#source.topic, deepestTail),
      this.#newestIn(topics.deadLetters, firstTail * 10),
    ])
    if (entry === null || letter === null) return (entry ?? letter)?.position ?? null
    // Within one file the higher offset is newer; between two files, the one that was published last.
    const isSameFile = entry.position.file === letter.position.file
    const isEntryNewer = isSameFile
      ? entry.position.offset > letter.position.offset
      : entry.timestampMs >= letter.timestampMs
    return (isEntryNewer ? entry : letter).position
  }

  async #newestIn(
    topic: string,
    deepest: number,
  ): Promise<{ position: Position; timestampMs: number } | null> {
    const key = Buffer.from(this.#source.name)
    // The last batch before a crash may be stored, but not readable yet.
    await this.#connection.untilReplicated(topic)
    for (let last = firstTail; last <= deepest; last *= 10) {
      let count = 0
      let newest = null
      for await (const records of this.#connection.tail(topic, last)) {
        count += records.length
        const found = records.findLast(
          record => record.key?.equals(key) && typeof objectIn<LogRecord>(record)?.source?.file === 'string',
        )
        if (found !== undefined)
          newest = {
            position: positionOf(objectIn(found) as LogRecord | DeadLetter),
            timestampMs: found.timestampMs,
          }
      }
      if (newest !== null || count < last) return newest
    }
    // The search has found no record of this log. Warn only for the log's own topic. Finding nothing in the
    // dead letter topic is normal, because most logs have no dead letters.
    if (topic === this.#source.topic)
      this.#log.warn(
        `The last ${deepest} records of ${topic} contain no entry of ${this.#source.name}, so the monitor cannot tell ` +
          'how much of that log it has published. Entries may be published twice; duplicates have the same `source` field',
      )
    return null
  }
}

function unwrittenLinesIn(record: LogRecord | DeadLetter): string | undefined {
  const text = isParsed(record) ? record.stack : record.raw
  return text === undefined ? undefined : unwritten.exec(text)?.[1]
}

/** Converts a log entry to a Kafka record. Returns null if the entry should not be published. */
export function outgoingOf(
  log: Omit<PublishedLog, 'path'>,
  entry: LogRecord | DeadLetter,
): OutgoingText | null {
  const { name: key, topic, audit, skipsAudit } = log
  // If the audit log shares a file with the ordinary log, the ordinary log's shipper publishes all other
  // entries.
  if (!isParsed(entry))
    return audit?.isShared ? null : { topic: topics.deadLetters, key, value: JSON.stringify(entry) }
  if (!isAuditEntry(entry)) return audit === undefined ? { topic, key, value: jsonOf(entry) } : null
  const event = withoutHashes(entry)
  if (audit === undefined) return skipsAudit ? null : { topic, key, value: JSON.stringify(event) }
  // Use the event's time as the record timestamp, so that readers can look up a change by the znode's mtime.
  return { topic, key, value: JSON.stringify(auditRecordOf(event, audit.server)), timestampMs: event.ts }
}
