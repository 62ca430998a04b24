import type { Address } from '@vivarium/platform'
import type { Sid } from '@vivarium/zab'
import { type Configuration, type Peer, quorumAddresses, votersOf } from '../members/configuration.ts'

/** The quorum port of a leader, or the observer port of a follower. */
export interface Master extends Address {
  sid: Sid
}

/**
 * Returns the addresses to which a learner may connect: the leader's addresses, or those of the followers if
 * `observerMasterPort` is set. `turn` rotates the list of followers, so that each attempt starts with a
 * different follower.
 */
export function mastersUnder(
  leader: Peer,
  members: Configuration,
  observerMasterPort: number,
  turn: number,
): Master[] {
  const followers = votersOf(members).filter(({ sid }) => sid !== leader.sid)
  if (observerMasterPort === 0 || followers.length === 0)
    return quorumAddresses(leader).map(address => ({ ...address, sid: leader.sid }))
  const masters = followers.flatMap(({ sid, endpoints }) =>
    endpoints.map(({ host }) => ({ sid, host, port: observerMasterPort })),
  )
  const first = turn % masters.length
  return [...masters.slice(first), ...masters.slice(0, first)]
}
