import { topic } from 'vivarium/kafka'
import { json } from 'vivarium/kafka/formats'

export interface Visit {
  /** The time of the visit, in ISO 8601. */
  at: string
}

/** The key of a record is the page that was visited. */
export const visits = topic('visits', { value: json<Visit>() })
export const bootstrapServers = process.env.KAFKA ?? '127.0.0.1:9092'
