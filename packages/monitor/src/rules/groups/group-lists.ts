// Lists the sampled groups for the rules. The lists are kept until the next sample, because a dozen rules need
// them every second, and listing a dictionary of 100,000 groups takes tens of milliseconds.
import type { GroupRecord } from '../../records.ts'
import type { Dictionary } from '../dictionary.ts'

interface GroupLists {
  all: readonly GroupRecord[]
  /** The groups with unread, lost, dropped or expiring records, or with an offset beyond the end of its log. */
  behind: readonly GroupRecord[]
  /** The stream applications that have dropped late records. */
  late: readonly GroupRecord[]
}

const cache = new WeakMap<Dictionary<GroupRecord>, GroupLists>()

export function listsOf(groups: Dictionary<GroupRecord>): GroupLists {
  if (!cache.has(groups)) {
    const all = Object.values(groups)
    const behind = all.filter(
      ({ lag, lost, dropped, expiry, beyondEnd }) => lag > 0 || lost || dropped || expiry || beyondEnd,
    )
    cache.set(groups, { all, behind, late: all.filter(({ late }) => late !== undefined) })
  }
  return cache.get(groups)!
}

/** Call it whenever `groups` changes. */
export function forgetLists(groups: Dictionary<GroupRecord>): void {
  cache.delete(groups)
}
