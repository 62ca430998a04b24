import {
  changeRoots,
  type ResourcePattern,
  readAcls,
  writeAclChange,
  writeAcls,
} from '@vivarium/broker/internal'
import { aclOf, paths, readConfig, writeConfig, writeConfigChange } from '@vivarium/broker/metadata'
import type { Operation } from '@vivarium/zookeeper-client'
import { parentOf } from '@vivarium/zookeeper-protocol'
import { ifMissing, inParallel, isWithin } from '../common.ts'
import type { Connections } from '../connections.ts'
import type { SavedZnode } from '../repository/format.ts'
import { createZnodes, dataOf } from './znode-creation.ts'

/** The brokers' znodes. `state` describes one set of brokers, and means nothing to another. */
const kinds = {
  state:
    /^\/(admin\/(delete_topics|reassign_partitions|preferred_replica_election|kept_topics|restores|backup_lock|last_backup)|brokers|cluster\/id|controller|controller_epoch|feature|migration|latest_producer_id_block|delegation_token|(isr_change|log_dir_event)_notification|kafka-acl(-extended)?-changes|config\/changes)(\/|$)/,
  config: /^\/config\/(topics|clients|users|brokers|ips|groups)(\/|$)/,
  acl: /^\/kafka-acl(-extended)?(\/|$)/,
  folder: /^(\/admin|\/cluster|\/config|\/)?$/,
}

export function kindOf(path: string, chroot: string): keyof typeof kinds | 'application' {
  if (isWithin(path, '/zookeeper')) return 'state'
  const names = isWithin(path, chroot) ? (Object.keys(kinds) as (keyof typeof kinds)[]) : []
  return names.find(name => kinds[name].test(path.slice(chroot.length))) ?? 'application'
}

export function isSaved(path: string, chroot: string, excluded: readonly string[]): boolean {
  return kindOf(path, chroot) !== 'state' && !excluded.some(root => isWithin(path, root))
}

/** Creates the applications' znodes that are missing. */
export async function restoreApplications(
  { zk, reporter }: Connections,
  znodes: readonly SavedZnode[],
): Promise<void> {
  const missing: SavedZnode[] = []
  const same: SavedZnode[] = []
  const compare = async (znode: SavedZnode) => {
    const found = await zk.retry(() => zk.getData(znode.path)).catch(ifMissing)
    if (found === null) missing.push(znode)
    else if ((found.data?.toString('base64') ?? '') === (znode.data ?? '')) same.push(znode)
    else reporter.warn(`The znode ${znode.path} exists with other data, and is left as it is`)
  }
  await inParallel(znodes, compare, 64)
  await createZnodes(zk, missing, same, reporter)
}

/** Adds saved users, quotas, configurations or ACLs to those of the cluster, and notifies the brokers. Paths lack the chroot. */
export async function restoreEntities(
  { zk, chroot, reporter }: Connections,
  znodes: readonly SavedZnode[],
): Promise<void> {
  const { acl } = await zk.retry(() => zk.getAcl(chroot + paths.configs('users')))
  const isSecure = !acl.some(({ id }) => id.scheme === 'world')
  const restore = async (znode: SavedZnode) => {
    const path = chroot + znode.path
    const found = await zk.getData(path).catch(ifMissing)
    const merge = kindOf(znode.path, '') === 'acl' ? mergeAcls : mergeConfig
    const { data, prefix, notice } = merge(znode, found?.data ?? null, reporter.warn)
    const acl = aclOf(znode.path, isSecure)
    for (const child of [path, chroot + prefix]) await zk.createRecursive(parentOf(child)!, null, acl)
    const write: Operation =
      found === null
        ? { op: 'create', path, data, acl }
        : { op: 'setData', path, data, version: found.stat.version }
    await zk.multi([
      write,
      { op: 'create', path: chroot + prefix, data: notice, acl, mode: 'persistent-sequential' },
    ])
  }
  for (const znode of znodes) {
    if (!znode.data || isWithin(znode.path, paths.configs('topics'))) continue
    if (/^\/config\/brokers\/\d/.test(znode.path))
      reporter.warn(`${znode.path} is skipped, because it belongs to one broker`)
    else await zk.retry(() => restore(znode))
  }
}

function mergeConfig(znode: SavedZnode, present: Buffer | null, warn: (message: string) => void) {
  const saved = readConfig(znode.path, dataOf(znode))
  const merged = { ...saved, ...readConfig(znode.path, present) }
  for (const key of Object.keys(saved))
    if (saved[key] !== merged[key]) warn(`${znode.path} already has another ${key}, which is left as it is`)
  const notice = writeConfigChange(znode.path.slice('/config/'.length))
  return { data: writeConfig(merged), prefix: paths.configChangePrefix, notice }
}

function mergeAcls(znode: SavedZnode, present: Buffer | null) {
  const entries = [present, dataOf(znode)].flatMap(data => (data?.length ? readAcls(znode.path, data) : []))
  const distinct = new Map(entries.map(entry => [JSON.stringify(entry), entry]))
  const [type, name] = znode.path.split('/').slice(-2)
  const patternType = isWithin(znode.path, '/kafka-acl') ? 'Literal' : 'Prefixed'
  const notice = writeAclChange({ type, name, patternType } as ResourcePattern)
  return {
    data: writeAcls([...distinct.values()]),
    prefix: `${changeRoots[patternType]}/acl_changes_`,
    notice,
  }
}
