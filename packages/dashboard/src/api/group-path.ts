// Kafka allows the empty string, `.` and `..` as group ids. None of these three ids can be a path segment of
// a URL, even if percent-encoded, so they get this prefix in URLs.

const prefix = '\u0001'
const dotSegments = ['', '.', '..']

/** The segment of a path that names this group, before percent-encoding. */
export function groupSegment(id: string): string {
  return dotSegments.includes(id) ? prefix + id : id
}

export function groupIdIn(segment: string): string {
  return dotSegments.find(id => prefix + id === segment) ?? segment
}
