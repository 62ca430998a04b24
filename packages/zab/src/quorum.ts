/** Id of a server in the ensemble, from its file `myid`. */
export type Sid = bigint

/** Decides which sets of servers are a quorum. Any two quorums share at least one server. */
export interface QuorumRule {
  readonly voters: ReadonlySet<Sid>
  /** Whether these servers are a quorum. Ignores servers that do not vote. */
  isQuorum(servers: Iterable<Sid>): boolean
  /** A server with weight 0 never leads. */
  weightOf(sid: Sid): number
}

/** A quorum is more than half of the voters. */
export function majority(voters: Iterable<Sid>): QuorumRule {
  const all = new Set(voters)
  const needed = Math.floor(all.size / 2) + 1
  return {
    voters: all,
    isQuorum: servers => {
      let count = 0
      for (const sid of servers) if (all.has(sid)) count++
      return count >= needed
    },
    weightOf: sid => (all.has(sid) ? 1 : 0),
  }
}

/**
 * A quorum has more than half of the weight in more than half of the groups. Groups with weight 0 do not
 * count.
 */
export function hierarchical(groups: Iterable<Iterable<Sid>>, weights: ReadonlyMap<Sid, number>): QuorumRule {
  const members = [...groups].map(group => [...group])
  const voters = new Set(members.flat())
  const weightOf = (sid: Sid) => (voters.has(sid) ? (weights.get(sid) ?? 1) : 0)
  const totals = members.map(group => group.reduce((sum, sid) => sum + weightOf(sid), 0))
  const counting = totals.filter(total => total > 0).length
  return {
    voters,
    weightOf,
    isQuorum: servers => {
      const present = new Set(servers)
      let won = 0
      for (const [index, group] of members.entries()) {
        const weight = group.reduce((sum, sid) => sum + (present.has(sid) ? weightOf(sid) : 0), 0)
        if (weight > totals[index]! / 2) won++
      }
      return won > counting / 2
    },
  }
}

/**
 * Returns the quorum rule for a reconfiguration, which requires both a quorum of the old members and a quorum
 * of the new members. Neither set of members can then decide without the other.
 */
export function joint(current: QuorumRule, next: QuorumRule): QuorumRule {
  return {
    voters: current.voters.union(next.voters),
    isQuorum: servers => {
      const present = [...servers]
      return current.isQuorum(present) && next.isQuorum(present)
    },
    weightOf: sid => Math.max(current.weightOf(sid), next.weightOf(sid)),
  }
}
