import type { LogTopic } from '../collect/log-topics/topic-logs.ts'
import type { LogRecord } from '../records.ts'
import { type Connection, objectIn } from './connection.ts'
import { outgoingOf } from './log-shipper.ts'

/**
 * The number of records at the end of the target topic that are searched to find where publishing stopped.
 */
const searchedRecords = 100_000

type Source = LogRecord['source']

/**
 * Copies parsed entries from a shipper's topic to `target` until the connection is closed. Each published
 * record contains its source position, so publishing resumes from the newest records in `target`.
 */
export async function shipTopic(connection: Connection, raw: LogTopic, target: string): Promise<void> {
  await connection.retry(`publish the logs in ${raw.name}`, async () => {
    const published = await newestByPartition(connection, raw.name, target)
    const offsets = new Map([...published].map(([partition, { offset }]) => [partition, offset]))
    for await (const { entries } of connection.logEntries(raw, offsets)) {
      const records = entries.flatMap(({ log, partition, record }) => {
        const newest = published.get(partition)
        const isPublished = newest !== undefined && isSameRecordUpTo(record.source, newest)
        return log.topic !== target || isPublished ? [] : (outgoingOf(log, record) ?? [])
      })
      await connection.send(`${raw.name} ${target}`, records)
    }
  })
}

function isSameRecordUpTo({ offset, line = 1 }: Source, newest: Source): boolean {
  return offset === newest.offset && line <= (newest.line ?? 1)
}

async function newestByPartition(
  connection: Connection,
  raw: string,
  target: string,
): Promise<Map<number, Source>> {
  const prefix = `kafka://${raw}/`
  const newest = new Map<number, Source>()
  await connection.untilReplicated(target)
  for await (const records of connection.tail(target, searchedRecords))
    for (const record of records) {
      const source = objectIn<LogRecord>(record)?.source
      if (String(source?.file).startsWith(prefix))
        newest.set(Number(source!.file.slice(prefix.length)), source!)
    }
  return newest
}
