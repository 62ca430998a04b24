import type { ReceivedRecord } from '@vivarium/kafka-client'
import { raisedAlerts } from '@vivarium/kafka-client/monitoring'
import type { RaisedRecord } from '../rules/raised-alerts.ts'
import type { Connection } from './connection.ts'

export interface RaisedEvents {
  raised(records: readonly RaisedRecord[]): void
  /** Returns the next offset to read in each partition. */
  raisedOffsets(): Readonly<Record<number, number>>
}

/** Reads the alerts of users' programs until the connection is closed. An aborted transaction raises none. */
export async function followRaisedAlerts(connection: Connection, events: RaisedEvents): Promise<void> {
  await connection.retry('read the alerts of programs', async () => {
    const known = Object.entries(events.raisedOffsets())
    const offsets = new Map(known.map(([partition, offset]) => [Number(partition), offset]))
    for await (const records of connection.follow(raisedAlerts.name, offsets, { isReadCommitted: true }))
      events.raised(records.flatMap(decode))
  })
}

function decode({ partition, offset, timestampMs, value }: ReceivedRecord): RaisedRecord[] {
  // A table writes a tombstone for a row that a filter has removed. Its alert simply expires.
  if (value === null) return []
  const position = { partition, offset, timestampMs }
  try {
    return [{ ...position, alert: raisedAlerts.value.deserialize(value, 0, value.length) }]
  } catch (error) {
    return [{ ...position, problem: (error as Error).message }]
  }
}
