/** Topics in which the cluster stores its own state. */
export const internalTopics: ReadonlySet<string> = new Set([
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
])

/** Returns why a topic name is invalid, or null. */
export function topicNameProblem(name: string): string | null {
  if (name === '') return 'Topic name is invalid: the empty string is not allowed'
  if (name === '.' || name === '..') return `Topic name is invalid: "${name}" is not allowed`
  if (name.length > 249) {
    return `Topic name is invalid: the length of "${name.slice(0, 60)}…" is longer than the max allowed length 249`
  }
  if (!/^[A-Za-z0-9._-]+$/.test(name)) {
    return `Topic name is invalid: "${name}" contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'`
  }
  return null
}

/** Existing topics that differ only in `.` and `_`. Kafka's metric names cannot tell them apart. */
export function collidingTopics(name: string, existing: Iterable<string>): string[] {
  const key = name.replaceAll('.', '_')
  const colliding: string[] = []
  for (const other of existing) {
    if (other.length === name.length && other !== name && other.replaceAll('.', '_') === key)
      colliding.push(other)
  }
  return colliding
}
