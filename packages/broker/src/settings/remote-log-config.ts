import type { LocalRetention, TopicLogConfig } from '@vivarium/log-storage'

/**
 * Returns the log configuration for a topic with remote storage. The topic's configuration is validated when
 * it changes, but a later change of the broker's defaults can make the retention limits inconsistent. The
 * local limits are therefore adjusted, so that local retention never deletes records that the total retention
 * must keep.
 */
export function withRemoteStorage(
  config: TopicLogConfig,
  { ms, bytes, areCopied }: LocalRetention,
): TopicLogConfig {
  const expires = config.cleanupPolicy.includes('delete')
  const retentionMs = expires ? config.retentionMs : -1
  const retentionBytes = expires ? config.retentionBytes : -1
  // With remote copying disabled, a deleted local segment is gone for good.
  const localLimit = (local: number, total: number) => (areCopied ? withinTotal(local, total) : total)
  return {
    ...config,
    retentionMs,
    retentionBytes,
    // Compaction would drop tombstones whose keys live on in remote segments.
    cleanupPolicy: ['delete'],
    localRetention: { ms: localLimit(ms, retentionMs), bytes: localLimit(bytes, retentionBytes), areCopied },
  }
}

/** −2 stands for the total limit, and −1 for none. */
function withinTotal(local: number, total: number): number {
  if (local < 0) return total
  return total < 0 ? local : Math.min(local, total)
}
