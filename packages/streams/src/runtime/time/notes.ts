import { createHash } from 'node:crypto'

/** Brokers reject longer offset metadata, unless `offset.metadata.max.bytes` is raised. */
const maxTextLength = 4096

/** Named numbers that a task commits in the metadata of its offsets. */
export type Notes = Pick<ReadonlyMap<string, number>, 'get'>

const shortNotes = /^\d+( ([\w-]{7})+=[0-9a-z]+)+$/

/**
 * Encodes a task's notes (named numbers) as offset metadata. Uses JSON if it fits, and otherwise a compact form.
 */
export function notesText(notes: Iterable<readonly [name: string, value: number]>): string {
  const known = [...notes].filter(([, value]) => value >= 0)
  if (known.length === 0) return ''
  const full = JSON.stringify(Object.fromEntries(known))
  return full.length <= maxTextLength ? full : shortText(known)
}

/**
 * Encodes named numbers compactly, as in `1700000000000 8Pkl2aQ=0 …`. The greatest number comes first. Each
 * following entry has the form `hash=distance`: a hash of the name, and how far the entry's number is below
 * the greatest number, in base 36. The numbers of one task are close together, so the distances are short.
 * If that is still too long, names with the same number share one entry.
 */
function shortText(notes: readonly (readonly [string, number])[]): string {
  const greatest = Math.max(...notes.map(([, value]) => value))
  const entryOf = (equal: typeof notes) =>
    `${equal.map(([name]) => shortName(name)).join('')}=${(greatest - equal[0]![1]).toString(36)}`
  const text = [greatest, ...notes.map(note => entryOf([note]))].join(' ')
  if (text.length <= maxTextLength) return text
  const byValue = Map.groupBy(notes, ([, value]) => value)
  return [greatest, ...byValue.values().map(entryOf)].join(' ')
}

function shortName(name: string): string {
  return createHash('sha256').update(name).digest('base64url').slice(0, 7)
}

/** Reads notes in either form. Ignores other metadata, which other programs may have committed. */
export function readNotes(text = ''): Notes {
  if (text.startsWith('{')) return new Map(Object.entries(JSON.parse(text) as Record<string, number>))
  if (!shortNotes.test(text)) return new Map()
  const [greatest, ...entries] = text.split(' ')
  const values = new Map(
    entries.flatMap(entry => {
      const [names, distance] = entry.split('=')
      const value = Number(greatest) - Number.parseInt(distance!, 36)
      return names!.match(/.{7}/g)!.map(name => [name, value] as const)
    }),
  )
  return { get: name => values.get(shortName(name)) }
}
