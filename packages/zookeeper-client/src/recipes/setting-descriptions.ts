/**
 * Tells operators which settings the programs of a shared configuration read, so that a typo is refused before
 * it is written.
 *
 *     /config/billing/batchSize        20
 *     /config/billing.setting-types    {"batchSize":{"type":"number","default":10},"currency":{"type":"string"}}
 *
 * The znode is a sibling of the configuration, because Curator would mistake a child for a setting.
 *
 * Invariants:
 * - Its ACL may be wider than that of the settings, so it holds no default that could be a secret.
 * - Programs that share a configuration add to it. For one name, the program that has started last wins.
 * - A program never fails or waits for a quorum because it cannot describe its settings.
 */
import { isDeepStrictEqual } from 'node:util'
import { isJsonObject, tryParseJson } from '@vivarium/platform/internal/base'
import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { ignore, isCode, isTemporary } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { type Description, settingTypes } from './settings.ts'

export type Descriptions = ReadonlyMap<string, Description>

export const descriptionSuffix = '.setting-types'

/** Instances that start together write the same descriptions, so conflicts end quickly. */
const maxAttempts = 5

/** Returns the stored descriptions, without any that this release cannot interpret. */
export async function readDescriptions(zk: ZooKeeper, path: string): Promise<Descriptions> {
  const { entries } = await readEntries(zk, path).catch(error => {
    if (!isCode(error, errorCode.NOAUTH)) throw error
    zk.runtime.log.warnOnce(`the types of the settings are unknown: ${error.message}`)
    return { entries: {} }
  })
  return new Map(Object.entries(entries).filter((entry): entry is [string, Description] => isKnown(entry[1])))
}

/** Adds a program's descriptions to the stored ones. Logs a failure instead of throwing it. */
export async function describeSettings(zk: ZooKeeper, path: string, own: Descriptions): Promise<void> {
  // The root has no siblings.
  if (path === '/') return
  for (let attempt = 1; ; attempt++)
    try {
      return await merge(zk, path, own)
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
      const isConflict = isCode(error, errorCode.BADVERSION, errorCode.NODEEXISTS, errorCode.NONODE)
      if (isConflict && attempt < maxAttempts) continue
      const fix = isTemporary(error) ? 'The next start tries again' : 'Grant the client write access there'
      return zk.runtime.log.warnOnce(
        `the settings of ${path} are not described, so vivarium zk settings cannot check new values: ${error.message}. ${fix}`,
      )
    }
}

async function merge(zk: ZooKeeper, path: string, own: Descriptions): Promise<void> {
  const { entries, version } = await readEntries(zk, path)
  if ([...own].every(([name, description]) => isDeepStrictEqual(entries[name], description))) return
  const data = JSON.stringify({ ...entries, ...Object.fromEntries(own) })
  const sibling = path + descriptionSuffix
  if (version === null) await zk.create(sibling, data, { parents: 'container', isOfRecipe: true })
  else await zk.setData(sibling, data, version)
}

async function readEntries(zk: ZooKeeper, path: string) {
  const znode =
    path === '/' ? undefined : await zk.getData(path + descriptionSuffix).catch(ignore(errorCode.NONODE))
  const json = tryParseJson(znode?.data?.toString() ?? '')
  return { entries: isJsonObject(json) ? json : {}, version: znode?.stat.version ?? null }
}

function isKnown(description: unknown): boolean {
  return isJsonObject(description) && settingTypes.some(type => type === description.type)
}
