import type { BrokersView } from '../api/live.ts'

type Quorum = NonNullable<BrokersView['quorum']>

/** Whether a voter has fetched recently. A healthy follower fetches twice a second. */
export function isFetching({ silentMs }: Quorum['voters'][number]): boolean {
  return silentMs < 5_000
}

/** The state of a KRaft controller quorum, in words. */
export function quorumOf({ leaderId, epoch, voters, error }: Quorum) {
  const href = '/brokers'
  if (error !== undefined)
    return { state: 'bad' as const, text: 'The controller quorum has no leader', detail: error, href }
  if (leaderId === null) {
    const detail = 'The monitor needs the ACL Describe on the cluster'
    return { state: 'unknown' as const, text: 'The controller quorum cannot be read', detail, href }
  }
  const up = voters.filter(isFetching).length
  const spare = up - Math.floor(voters.length / 2) - 1
  const detail = `Controller ${leaderId} leads, in epoch ${epoch}`
  if (up < voters.length)
    return { state: 'warn' as const, text: `${up} of ${voters.length} controllers are up`, detail, href }
  const text = up === 1 ? 'The controller is up' : `All ${up} controllers are up; ${spare || 'none'} may fail`
  return { state: 'good' as const, text, detail, href }
}
