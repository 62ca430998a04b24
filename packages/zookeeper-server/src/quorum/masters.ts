import type { Address } from '@vivarium/platform'
import type { Sid } from '@vivarium/zab'
import { type Configuration, type Peer, quorumAddresses, votersOf } from '../members/configuration.ts'

/** The quorum port of a leader, or the observer port of a follower. */
export interface Master extends Address {
  sid: Sid
}

/**
 * Returns the servers to which a follower or an observer may connect: the leader or, with
 * `observerMasterPort`, any other voter. Each `turn` starts with a different one.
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
