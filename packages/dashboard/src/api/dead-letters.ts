/**
 * The headers that a library adds to dead letters: their common prefix, and the prefix of those that name the
 * original record.
 */
const conventions = [
  // Share groups (KIP-1191) and Vivarium's consumers
  { prefix: '__dlq.errors.', origin: '__dlq.errors.' },
  // Kafka Connect
  { prefix: '__connect.errors.', origin: '__connect.errors.' },
  // Stream applications (KIP-1034)
  { prefix: '__streams.errors.', origin: '__streams.errors.' },
  // Spring for Apache Kafka
  { prefix: 'kafka_dlt-', origin: 'kafka_dlt-original-' },
] as const

export function isErrorHeader(name: string): boolean {
  return conventions.some(({ prefix }) => name.startsWith(prefix))
}

const namesOf = (fact: string): ReadonlySet<string> => new Set(conventions.map(({ origin }) => origin + fact))

/**
 * Names of the headers that say where a dead letter failed. A record that has failed twice has two of each.
 */
export const originHeaders = {
  topic: namesOf('topic'),
  partition: namesOf('partition'),
  offset: namesOf('offset'),
} as const
