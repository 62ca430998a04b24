import { type Cluster, type ReadFrom, readTopics } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import type { AuditRecord } from '@vivarium/monitor'
import { tryParseJson } from '@vivarium/platform/internal/base'
import { maxZnodeAuditEvents } from '../../api/limits.ts'
import type { ZnodeChange, ZnodeChanges } from '../../api/znodes.ts'

const topic = 'zookeeper-audit'
/**
 * The maximum number of audit events in one search. The first search covers the end of the topic. If
 * necessary, a second search starts at the znode's mtime.
 */
const maxSearched = 10_000
/**
 * A tolerance for clock skew. A znode's mtime comes from the leader's clock. The timestamp of an audit event
 * comes from the clock of the server to which the client is connected.
 */
const clockSkewMs = 2_000

/** Finds out who has changed a znode, in the audit log that the monitor publishes. */
export class ZnodeAudit {
  readonly #cluster: Cluster

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  async changesOf(path: string, modifiedMs = 0): Promise<ZnodeChanges> {
    const [found] = await this.#cluster.refresh([topic])
    if (found === undefined) return { isAudited: false, changes: [] }
    const changes = new Map<string, ZnodeChange>()
    await this.#search({ topic, last: maxSearched }, path, changes)
    const hasLastChange = [...changes.values()].some(({ ts }) => ts <= modifiedMs + clockSkewMs)
    if (modifiedMs > 0 && !hasLastChange) {
      const partitions = found.partitions.map((_, partition) => ({ topic, partition }))
      const starts = await offsetsOf(this.#cluster, partitions, Math.max(0, modifiedMs - clockSkewMs))
      const offsets = new Map(starts.map(({ partition, offset }) => [partition, offset]))
      await this.#search({ topic, offsets }, path, changes)
    }
    const newestFirst = [...changes.values()].reverse().sort((a, b) => b.ts - a.ts)
    // Every server reports the deletion of an ephemeral znode.
    const isRepeat = ({ operation, session }: ZnodeChange, before?: ZnodeChange) =>
      operation.startsWith('ephemeral') && operation === before?.operation && session === before.session
    const distinct = newestFirst.filter((change, index) => !isRepeat(change, newestFirst[index - 1]))
    return { isAudited: true, changes: distinct.slice(0, maxZnodeAuditEvents) }
  }

  async #search(from: ReadFrom, path: string, changes: Map<string, ZnodeChange>): Promise<void> {
    const needle = Buffer.from(`"znode":${JSON.stringify(path)}`)
    let searched = 0
    for await (const records of readTopics(this.#cluster, [from], {
      isReadCommitted: false,
      untilEnd: true,
    })) {
      for (const { value, partition, offset } of records) {
        const change = value?.includes(needle) ? changeIn(value, path) : null
        if (change !== null) changes.set(`${partition} ${offset}`, change)
      }
      searched += records.length
      if (from.last === undefined && searched >= maxSearched) return
    }
  }
}

/** Null for a record that the monitor has not written. */
function changeIn(value: Buffer, path: string): ZnodeChange | null {
  const { znode, znodeType, source, cluster, ...change }: AuditRecord = tryParseJson(value.toString()) ?? {}
  const isWhole = typeof change.ts === 'number' && typeof change.operation === 'string'
  return znode === path && isWhole ? change : null
}
