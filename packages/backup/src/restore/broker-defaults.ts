/**
 * Prevents a backup's cluster-wide retention defaults from deleting records in topics that are not being
 * restored.
 *
 * A default applies to every topic of the target cluster. If the old cluster kept records for an hour,
 * restoring that default would empty the topics that the target already has. The restored topics do not need
 * the default, because each of them gets its original retention in its own configuration.
 */
import { defaultEntity } from '@vivarium/broker/internal'
import { paths, readConfig, writeConfig } from '@vivarium/broker/metadata'
import type { Connections } from '../connections.ts'
import type { SavedZnode } from '../repository/format.ts'
import { ifMissing } from '../znodes/paths.ts'
import { dataOf } from '../znodes/znode-creation.ts'

/** The broker settings that supply the defaults for `retentionKeys`. */
const retentionDefaults = [
  'log.cleanup.policy',
  'log.retention.ms',
  'log.retention.bytes',
  'log.cleaner.delete.retention.ms',
]

/**
 * Returns the saved configurations, without the defaults that would change the retention of `otherTopics`.
 */
export async function withoutRetentionDefaults(
  { zk, chroot, reporter }: Connections,
  configs: SavedZnode[],
  otherTopics: readonly string[],
): Promise<SavedZnode[]> {
  const path = paths.config('brokers', defaultEntity)
  const saved = configs.find(znode => znode.path === path)
  if (saved === undefined || otherTopics.length === 0) return configs
  const found = await zk.retry(() => zk.getData(chroot + path)).catch(ifMissing)
  const present = readConfig(path, found?.data ?? null)
  const defaults = { ...readConfig(path, dataOf(saved)) }
  for (const key of retentionDefaults) {
    if (!(key in defaults) || key in present) continue
    reporter.warn(
      `The cluster-wide default ${key}=${defaults[key]} is not restored, because it would also apply to the other topics of this cluster, such as ${otherTopics[0]}. The restored topics keep the retention that they had`,
    )
    delete defaults[key]
  }
  const data = Buffer.from(writeConfig(defaults)).toString('base64')
  return configs.with(configs.indexOf(saved), { ...saved, data })
}
