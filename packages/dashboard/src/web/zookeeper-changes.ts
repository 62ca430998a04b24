/** Picks what has recently changed among the clients of ZooKeeper. Pure. */
import type { Activity } from '@vivarium/monitor/internal'
import { count, counted, span } from './format.ts'

export interface Change {
  /** The address of a client, or else null for a change of the tree. */
  client: string | null
  text: string
  path: string | null
  isTrouble: boolean
}

/** Smaller changes are the ordinary ups and downs. */
const minRequestsPerSecond = 5
const minGrowth = 100

export const perSecond = (value: number) =>
  value > 0 && value < 10 ? value.toFixed(1) : count(Math.round(value))

/** Returns the changes, with trouble first. */
export function changesIn(activity: Activity): Change[] {
  const changes = [
    ...lockouts(activity),
    ...endedSessions(activity),
    ...growth(activity),
    ...loadChanges(activity),
  ]
  return changes.sort((a, b) => Number(b.isTrouble) - Number(a.isTrouble))
}

function lockouts({ lockouts: all }: Activity): Change[] {
  return Array.from(
    Map.groupBy(all, ({ client }) => client),
    ([client, rows]) => {
      const denials = rows.reduce((sum, row) => sum + row.denials, 0)
      return {
        client,
        text: `denied by a changed ACL: ${counted(denials, 'request')}`,
        path: rows[0]!.path,
        isTrouble: true,
      }
    },
  )
}

function endedSessions({ ended }: Activity): Change[] {
  const folderOf = (path: string | null) => path && (path.slice(0, path.lastIndexOf('/')) || '/')
  const owners = ended.filter(({ ephemerals }) => ephemerals > 0)
  const groups = Map.groupBy(owners, end => `${end.client} ${end.isExpired} ${folderOf(end.path)}`)
  return Array.from(groups.values(), same => {
    const { client, isExpired, path, agoMs } = same[0]!
    const missing = same.filter(({ replaced }) => replaced === undefined).length
    const outcome =
      !isExpired || missing === same.length
        ? ''
        : missing === 0
          ? ', all replaced'
          : `, ${count(missing)} not replaced`
    const text = `${isExpired ? 'expired' : 'closed'}: ${counted(same.length, 'session')} with znodes, ${span(agoMs)} ago${outcome}`
    return { client, text, path: folderOf(path), isTrouble: isExpired && missing > 0 }
  })
}

function growth({ subtrees }: Activity): Change[] {
  return subtrees
    .filter(
      ({ path, znodes, growth: by }) => path !== '/' && Math.abs(by) >= Math.max(minGrowth, znodes / 10),
    )
    .map(({ path, growth: by }) => ({
      client: null,
      text: `${counted(Math.abs(by), 'znode')} ${by > 0 ? 'added' : 'deleted'}`,
      path,
      isTrouble: false,
    }))
}

function loadChanges({ applications }: Activity): Change[] {
  return applications.flatMap(({ client, isOwn, path, requests, earlierRequests = requests }) => {
    const [low, high] = [Math.min(requests, earlierRequests), Math.max(requests, earlierRequests)]
    if (isOwn || high - low < Math.max(minRequestsPerSecond, low)) return []
    const text = `${requests > low ? 'rose' : 'fell'} from ${perSecond(earlierRequests)} to ${perSecond(requests)} requests/s`
    return { client, text, path, isTrouble: false }
  })
}
