import { usesRemoteStorage } from '../settings/log-config.ts'
import type { BrokerSettings } from '../settings.ts'
import { topicSetting } from './topic-configs.ts'
import { internalTopics } from './topic-names.ts'

type Config = Readonly<Record<string, string>>

/**
 * Returns the reason why a topic cannot have these remote storage settings, or null if they are valid.
 * `before` is the topic's current configuration.
 */
export function remoteStorageProblem(
  settings: BrokerSettings,
  topic: string,
  config: Config,
  before: Config = {},
): string | null {
  const texts = new Map(Object.entries(config))
  const text = (key: string) => topicSetting(settings, texts, key).value ?? ''
  const isOn = (key: string) => text(key).trim().toLowerCase() === 'true'
  if (!isOn('remote.storage.enable')) {
    return usesRemoteStorage(new Map(Object.entries(before))) && !isOn('remote.log.delete.on.disable')
      ? 'Disabling remote storage loses all records that are only there. To keep them but stop copying, set remote.storage.enable=true,remote.log.copy.disable=true. To delete them, set remote.storage.enable=false,remote.log.delete.on.disable=true'
      : null
  }
  if (!settings.values['remote.log.storage.system.enable'])
    return 'Tiered storage is disabled on this broker, so remote.storage.enable cannot be true. Fix: set remote.log.storage.system.enable=true in server.properties, and configure a storage backend'
  if (internalTopics.has(topic) || topic === '__remote_log_metadata')
    return `The internal topic ${topic} cannot use remote storage`
  if (text('cleanup.policy').includes('compact'))
    return 'Compacted topics cannot use remote storage. Fix: set cleanup.policy=delete, or remote.storage.enable=false'
  for (const unit of ['ms', 'bytes']) {
    const [local, total] = [Number(text(`local.retention.${unit}`)), Number(text(`retention.${unit}`))]
    const isAsLong = local === -2 || local === total
    if (isOn('remote.log.copy.disable') && !isAsLong)
      return `With remote.log.copy.disable=true, records stay on local disk as long as the topic keeps them. Fix: set local.retention.${unit}=-2`
    if (!isAsLong && total >= 0 && (local === -1 || local > total))
      return `local.retention.${unit}=${local} is more than retention.${unit}=${total}. Fix: lower the former, or set it to -2`
  }
  return null
}
