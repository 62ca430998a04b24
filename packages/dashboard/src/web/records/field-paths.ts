import type { Content, RecordView } from '../../api/records.ts'

const maxPaths = 200
const maxDepth = 4
/** A field of the value with one of these names needs the prefix `value.`. */
const reserved = /^(topic|partition|offset|timestamp|transaction|size|key|value|headers)(\.|$)/
/** The types in which Avro's JSON wraps optional fields. Paths leave them out. */
const avroBranch = /^(boolean|int|long|float|double|bytes|string|array|map|[A-Z]\w*|.+\..+)$/

/** Suggests columns: the paths of the fields and headers that these records have. */
export function pathsIn(records: readonly RecordView[]): string[] {
  const paths = new Set<string>()
  for (const { key, value, headers } of records) {
    for (const path of leavesOf(value)) paths.add(reserved.test(path) ? `value.${path}` : path)
    for (const path of leavesOf(key)) paths.add(`key.${path}`)
    for (const [name] of headers) paths.add(`headers.${name}`)
  }
  return [...paths].filter(path => !path.includes(',')).slice(0, maxPaths)
}

function leavesOf(content: Content | null): string[] {
  if (content === null || !('text' in content) || content.cut !== undefined || !/^\s*\{/.test(content.text))
    return []
  const isAvro = content.schema?.startsWith('Avro') === true
  const below = (part: unknown, steps: readonly string[]): string[] => {
    if (typeof part !== 'object' || part === null || Array.isArray(part) || steps.length >= maxDepth)
      return [steps.join('.')]
    const fields = Object.entries(part)
    if (isAvro && steps.length > 0 && fields.length === 1 && avroBranch.test(fields[0]![0]))
      return below(fields[0]![1], steps)
    return fields.flatMap(([name, inner]) => below(inner, [...steps, name]))
  }
  try {
    return below(JSON.parse(content.text), [])
  } catch {
    // The text only begins like JSON.
    return []
  }
}
