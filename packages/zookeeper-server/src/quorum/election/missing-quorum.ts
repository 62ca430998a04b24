import type { QuorumRule, Sid } from '@vivarium/zab'

/** Explains why no leader can be elected, or returns null if enough servers are up. */
export function missingQuorum(rule: QuorumRule, isUp: (sid: Sid) => boolean): string | null {
  const voters = [...rule.voters].sort((a, b) => Number(a - b))
  const up = voters.filter(isUp)
  if (rule.isQuorum(up)) return null
  const down = voters.filter(sid => !isUp(sid))
  const bestFirst = [...up, ...down]
  const needed = bestFirst.findIndex((_, index) => rule.isQuorum(bestFirst.slice(0, index + 1))) + 1
  const verb = up.length === 1 ? 'is' : 'are'
  return `No leader can be elected: ${up.length} of ${voters.length} servers ${verb} up, ${needed} are needed. Start ${down.map(sid => `server ${sid}`).join(' or ')}, or check the network`
}
