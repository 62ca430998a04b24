// An entity is a znode that holds a Kafka user, quota, configuration or ACL. In this file, entity paths are
// relative to the chroot.
import {
  changeRoots,
  type ResourcePattern,
  readAcls,
  writeAclChange,
  writeAcls,
} from '@vivarium/broker/internal'
import { paths, readConfig, writeConfig, writeConfigChange } from '@vivarium/broker/metadata'
import type { Reporter } from '../reporter.ts'
import type { SavedZnode } from '../repository/format.ts'
import { kindOf } from './kafka-znodes.ts'
import { isWithin } from './paths.ts'
import { dataOf } from './znode-creation.ts'

/** The new data of an entity, and the notification that makes the brokers read it. */
export interface EntityUpdate {
  data: string
  noticePrefix: string
  notice: string
}

/**
 * Selects the configuration or ACL znodes of a backup. Topic configurations are excluded, because they are
 * restored from the manifest.
 */
export function entitiesAmong(
  znodes: readonly SavedZnode[],
  chroot: string,
  kind: 'config' | 'acl',
): SavedZnode[] {
  return znodes
    .filter(({ path, data }) => Boolean(data) && kindOf(path, chroot) === kind)
    .map(znode => ({ ...znode, path: znode.path.slice(chroot.length) }))
    .filter(({ path }) => !isWithin(path, paths.configs('topics')))
}

/**
 * Merges a backed-up configuration or ACL znode into the znode's current data. Throws if the backed-up data
 * or the current data is malformed.
 */
export function mergeEntity(znode: SavedZnode, present: Buffer | null, reporter: Reporter): EntityUpdate {
  return kindOf(znode.path, '') === 'acl' ? mergeAcls(znode, present) : mergeConfig(znode, present, reporter)
}

/** Returns the settings or the ACL entries of an entity, in a form that does not depend on their order. */
export function contentOfEntity(path: string, data: Buffer | null): Set<string> {
  if (!data?.length) return new Set()
  const entries = kindOf(path, '') === 'acl' ? readAcls(path, data) : Object.entries(readConfig(path, data))
  return new Set(entries.map(entry => JSON.stringify(entry)))
}

export function configUpdate(path: string, config: Record<string, string>): EntityUpdate {
  const notice = writeConfigChange(path.slice('/config/'.length))
  return { data: writeConfig(config), noticePrefix: paths.configChangePrefix, notice }
}

/**
 * Parses the path of an ACL znode into its resource pattern. The resource name can span several path
 * components, because group names may contain slashes.
 */
export function patternOf(path: string): ResourcePattern {
  const isLiteral = isWithin(path, '/kafka-acl')
  const [type, ...name] = path.split('/').slice(isLiteral ? 2 : 3)
  return { type, name: name.join('/'), patternType: isLiteral ? 'Literal' : 'Prefixed' } as ResourcePattern
}

function mergeConfig(znode: SavedZnode, present: Buffer | null, { warn }: Reporter): EntityUpdate {
  const saved = readConfig(znode.path, dataOf(znode))
  const merged = { ...saved, ...readConfig(znode.path, present) }
  for (const key of Object.keys(saved))
    if (saved[key] !== merged[key]) warn(`${znode.path} already has another ${key}, which is left as it is`)
  return configUpdate(znode.path, merged)
}

function mergeAcls(znode: SavedZnode, present: Buffer | null): EntityUpdate {
  const entries = [present, dataOf(znode)].flatMap(data => (data?.length ? readAcls(znode.path, data) : []))
  const distinct = new Map(entries.map(entry => [JSON.stringify(entry), entry]))
  const pattern = patternOf(znode.path)
  return {
    data: writeAcls([...distinct.values()]),
    noticePrefix: `${changeRoots[pattern.patternType]}/acl_changes_`,
    notice: writeAclChange(pattern),
  }
}
