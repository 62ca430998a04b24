import type { Cluster, TopicPartition } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { describeFetchTimes } from '@vivarium/kafka-protocol/internal'
import { nullIfUnavailable } from './broker-clients.ts'
import type { GroupOffsets } from './group-offsets.ts'

/** Even a consumer without new records fetches far more often than this. */
const minIdleMs = 60_000
const maxMembers = 2_000

/**
 * Finds the members that hang before the first commit of their group: they have fetched, and have then stopped.
 * A group that keeps its offsets elsewhere goes on fetching. Only Vivarium's brokers tell the time of a fetch.
 */
export class HungMembers {
  readonly #cluster: Cluster
  #hung: ReadonlySet<string> = new Set()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Keeps its earlier findings if a broker does not answer, because a member may be fetching from that one. */
  async examine(groups: readonly GroupOffsets[]): Promise<void> {
    const members = groups
      .filter(isUncommitted)
      .flatMap(({ members }) => members)
      .slice(0, maxMembers)
    if (members.length === 0) return
    const consumers = members.map(({ clientId, host }) => ({ clientId, clientHost: host.replace(/^\//, '') }))
    const answers = await Promise.all(
      Array.from(this.#cluster.brokers.keys(), id =>
        this.#cluster.broker(id, describeFetchTimes, { consumers }).catch(nullIfUnavailable),
      ),
    )
    if (answers.some(answer => answer?.errorCode !== errorCode.NONE)) return
    const isHung = (_: unknown, index: number) => {
      const known = answers.map(answer => answer!.idleMs[index] ?? -1).filter(idleMs => idleMs >= 0)
      return known.length > 0 && Math.min(...known) >= minIdleMs
    }
    this.#hung = new Set(members.filter(isHung).map(({ memberId }) => memberId))
  }

  partitionsOf(group: GroupOffsets): TopicPartition[] {
    const members = isUncommitted(group) ? group.members : []
    return members.filter(({ memberId }) => this.#hung.has(memberId)).flatMap(({ partitions }) => partitions)
  }
}

function isUncommitted({ type, committed }: GroupOffsets): boolean {
  return type !== 'share' && committed.length === 0
}
