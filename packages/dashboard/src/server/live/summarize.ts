import type { AlertRecord, GroupRecord } from '@vivarium/monitor'
import { worstFirst } from '../../api/alert-entries.ts'
import { statusOf } from '../../api/group-status.ts'
import type { Brief, BriefUpdate, Update } from '../../api/live.ts'
import { isService } from '../../api/service-groups.ts'

/** The limit for each list in a brief update: alerts per rule, alert transitions, and group names. */
const maxAlike = 20
const maxChanges = 20
const maxNames = 3
const abandonedMs = 72 * 3_600_000

/**
 * Shortens a live update for the pages, so that the message stays small even with thousands of groups and
 * alerts. Pure.
 */
export function summarize(message: Update): BriefUpdate {
  const { groups, alerts, history, ...rest } = message
  return {
    ...rest,
    ...(groups && { consumers: countByVerdict(groups) }),
    ...(alerts && listSome(alerts)),
    ...(history && { history: history.slice(0, maxChanges) }),
  }
}

function countByVerdict(groups: readonly GroupRecord[]): Brief['consumers'] {
  const programs = groups.filter(({ group }) => !isService(group))
  return Object.fromEntries(
    [...Map.groupBy(programs, countedAs)].map(([verdict, alike]) => [
      verdict,
      { count: alike.length, names: alike.slice(0, maxNames).map(({ group }) => group) },
    ]),
  )
}

function countedAs(group: GroupRecord): string {
  const status = statusOf(group)
  // An abandoned group needs no attention, wherever its offsets are.
  if (group.verdict === 'empty' && (group.inactiveMs ?? 0) > abandonedMs) return 'empty'
  return status === 'catching-up' ? 'keeping-up' : status
}

function listSome(alerts: readonly AlertRecord[]): Pick<Brief, 'alerts' | 'unlisted'> {
  const listed: AlertRecord[] = []
  const unlisted: Brief['unlisted'] = {}
  for (const [kind, alike] of Map.groupBy(alerts, ({ state, rule }) => `${state} ${rule}`)) {
    // A program can raise alerts of one name with different severities.
    listed.push(...alike.sort(worstFirst).slice(0, maxAlike))
    if (alike.length > maxAlike) unlisted[kind] = alike.length - maxAlike
  }
  return { alerts: listed, unlisted }
}
