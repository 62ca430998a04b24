/**
 * Finds the entry to which each continuation line belongs, when a shipper has spread the lines of a file over
 * partitions. Pure.
 *
 * Kafka keeps the order of records only within a partition, and a consumer reads the partitions in turns. So
 * the line that arrived before a stack frame may be any line of the file. This module restores the file's
 * order from the records' metadata. It prefers the file offset, then the time at which the shipper read the
 * line, and then the timestamp of the Kafka record.
 *
 * Times can be equal. A continuation line may then belong to any of several entries:
 *
 *     partition 0    ERROR a (time 7)
 *     partition 1    ERROR b (time 7)
 *     partition 2    "\tat …" (time 7)      belongs to a or to b
 *
 * If exactly one of the candidate entries is a warning or an error, a stack trace line is attached to that
 * entry. Any other ambiguous line is attached to no entry, because a wrong stack trace is worse than no stack
 * trace.
 */

/** A line, and where it was in its file and in the topic. */
export interface PlacedLine {
  partition: number
  fileOffset: number | null
  /** When the shipper read the line, in microseconds. */
  readUs: number | null
  /** The timestamp of the Kafka record that carries the line. */
  shippedMs: number
  /**
   * `trouble` is the first line of an entry at level WARN or above, and `entry` is the first line of any
   * other entry. `stack` is a line of a stack trace, and `continuation` is any other line that continues an
   * entry.
   */
  role: 'entry' | 'trouble' | 'stack' | 'continuation'
}

/** Negative if `a` was written before `b`, and 0 if the records do not show their order. */
export function compareLines(a: PlacedLine, b: PlacedLine): number {
  if (a.fileOffset !== null && b.fileOffset !== null) return a.fileOffset - b.fileOffset
  const byReadTime = a.readUs !== null && b.readUs !== null ? a.readUs - b.readUs : 0
  return byReadTime || a.shippedMs - b.shippedMs
}

export function beginsEntry({ role }: PlacedLine): boolean {
  return role === 'entry' || role === 'trouble'
}

/**
 * Maps each entry to its continuation lines, in file order. `lines` must come from a single file, in order of
 * arrival.
 */
export function continuationsIn<Line extends PlacedLine>(lines: readonly Line[]): Map<Line, Line[]> {
  const continuations = new Map<Line, Line[]>()
  const isSpread = lines.some(({ partition }) => partition !== lines[0]!.partition)
  const groups = isSpread ? tiesIn(lines.toSorted(compareLines)) : [lines]
  /** The candidates for the entry that immediately precedes the current group of lines. */
  let earlier: Line[] = []
  for (const group of groups) {
    const heads = Map.groupBy(group.filter(beginsEntry), ({ partition }) => partition)
    const latest = new Map<number, Line>()
    for (const line of group) {
      if (beginsEntry(line)) {
        latest.set(line.partition, line)
        continue
      }
      const own = latest.get(line.partition)
      const owner = ownerOf(line, own === undefined ? earlier : [own], heads)
      if (owner === null) continue
      const known = continuations.get(owner)
      if (known === undefined) continuations.set(owner, [line])
      else known.push(line)
    }
    if (latest.size > 0) earlier = [...latest.values()]
  }
  return continuations
}

/**
 * Returns the entry to which a continuation line belongs, or null if that is ambiguous. `before` lists the
 * entries known to precede the line. `tied` lists, per partition, the entries with the same timestamp as the
 * line.
 */
function ownerOf<Line extends PlacedLine>(
  line: Line,
  before: readonly Line[],
  tied: ReadonlyMap<number, readonly Line[]>,
): Line | null {
  const candidates = [...before]
  for (const [partition, heads] of tied) {
    if (partition === line.partition) continue
    if (candidates.length + heads.length > maxCandidates) return null
    candidates.push(...heads)
  }
  if (candidates.length === 1) return candidates[0]!
  const troubles = line.role === 'stack' ? candidates.filter(({ role }) => role === 'trouble') : []
  return troubles.length === 1 ? troubles[0]! : null
}

/**
 * A continuation line with more candidate entries than this is treated as ambiguous. The limit keeps the
 * running time linear.
 */
const maxCandidates = 100

/**
 * Splits sorted lines into groups of tied lines. Within a group, the records do not show which line was
 * written first.
 */
function tiesIn<Line extends PlacedLine>(sorted: readonly Line[]): Line[][] {
  const groups: Line[][] = []
  for (const line of sorted) {
    const last = groups.at(-1)
    if (last !== undefined && compareLines(last[0]!, line) === 0) last.push(line)
    else groups.push([line])
  }
  return groups
}
