import type { GroupInfo } from '@vivarium/kafka-client'

/** Counts the rebalances of a group from its samples. Several between two samples count as one. */
export class RebalanceCount {
  #count = 0
  #last: string | null = null

  /** Returns the number so far. */
  add(
    state: string,
    members: readonly Pick<GroupInfo['members'][number], 'memberId' | 'assignment'>[],
  ): number {
    const seen = members
      .map(({ memberId, assignment }) => `${memberId} ${assignment.toString('base64')}`)
      .sort()
      .join()
    // While members join, they have no partitions yet. The sample after that counts the change.
    if (state === 'PreparingRebalance' || state === 'CompletingRebalance') return this.#count
    if (this.#last !== null && this.#last !== seen) this.#count++
    this.#last = seen
    return this.#count
  }
}
