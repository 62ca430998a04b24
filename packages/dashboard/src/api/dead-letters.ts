/**
 * The dead-letter header conventions of each library. All of a library's headers start with `prefix`. The
 * headers that identify the original record start with `origin`.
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
 * The names of the headers that give a dead letter's original topic, partition and offset. A record that has
 * failed twice has each header twice.
 */
export const originHeaders = {
  topic: namesOf('topic'),
  partition: namesOf('partition'),
  offset: namesOf('offset'),
} as const
