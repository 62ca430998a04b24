import type { LogRecord } from '@vivarium/kafka-client/monitoring'

/** A line that could not be parsed. Topic `monitor-dlq`, key: the server's name. */
export interface DeadLetter {
  ts: number
  server: string
  cluster: string
  reason: string
  raw: string
  source: LogRecord['source']
}
