import type { ClusterChange } from '../records/clients.ts'

/** The changes that the rules know, and the present wall time. */
export interface Changes {
  changes: ClusterChange[]
  wallMs: number
}

export const keptMs = 24 * 3_600_000
const maxKept = 500

/** Adds the changes of a sample, which repeats the changes of the samples before it. */
export function withChanges(
  { changes, wallMs }: Changes,
  reported: readonly ClusterChange[] = [],
): ClusterChange[] {
  const idOf = ({ ts, text }: ClusterChange) => `${ts} ${text}`
  const reportedIds = new Set(reported.map(idOf))
  // A reported change is never dropped, however old it is, because it may concern a client in trouble.
  return [...changes.filter(change => !reportedIds.has(idOf(change))), ...reported]
    .filter(({ ts }) => wallMs - ts < keptMs)
    .slice(-maxKept)
    .sort((a, b) => a.ts - b.ts)
}
