// A shared configuration as an operator sees it: texts and descriptions, without a program's defaults.
import { isUtf8 } from 'node:buffer'
import { persist } from '../persist.ts'
import { childPath } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { isBookkeeping } from './bookkeeping.ts'
import { type Descriptions, readDescriptions } from './setting-descriptions.ts'
import { commitIfUnchanged } from './settings-transaction.ts'
import { type Snapshot, SnapshotReader } from './snapshot-reader.ts'
import { catchUp, namesBelow } from './znodes.ts'

/** The text of each setting, by name. Null stands for a setting without a znode. */
export type SettingTexts = ReadonlyMap<string, string | null>

export interface StoredSettings {
  /** The settings as of one moment. */
  readonly texts: SettingTexts
  /** The names of the znodes whose data is not UTF-8, so that their text is garbled. */
  readonly binary: readonly string[]
  readonly descriptions: Descriptions
  /** Applies changes in one transaction, if all of `texts` still hold. Otherwise the caller must read again. */
  change(changes: SettingTexts): Promise<boolean>
}

/** Reads the named settings. Without names, reads all that are stored or described. */
export async function readSettings(
  zk: ZooKeeper,
  path: string,
  names?: readonly string[],
): Promise<StoredSettings> {
  await catchUp(zk)
  const descriptions = await persist(zk, () => readDescriptions(zk, path))
  const list = async () => names ?? (await namesBelow(zk, path)).filter(name => !isBookkeeping(name))
  const wanted = new Set([...(await list()), ...(names === undefined ? descriptions.keys() : [])])
  const snapshot = await readOnce(
    zk,
    [...wanted].map(name => childPath(path, name)),
  )
  // A transaction may have added a setting after the first listing, and changed others with it.
  if ((await list()).some(name => !wanted.has(name))) return await readSettings(zk, path, names)
  const dataOf = (name: string) => {
    const znode = snapshot.get(childPath(path, name))
    return znode ? (znode.data ?? Buffer.alloc(0)) : null
  }
  return {
    texts: new Map([...wanted].map(name => [name, dataOf(name)?.toString() ?? null])),
    binary: [...wanted].filter(name => !isUtf8(dataOf(name) ?? Buffer.alloc(0))),
    descriptions,
    change: changes => {
      const texts = new Map([...changes].map(([name, text]) => [childPath(path, name), text]))
      return commitIfUnchanged(zk, { path, snapshot, compared: [...snapshot.keys()], texts })
    },
  }
}

async function readOnce(zk: ZooKeeper, paths: readonly string[]): Promise<Snapshot> {
  const reader = new SnapshotReader(zk, paths)
  try {
    return await persist(zk, () => reader.read(() => {}))
  } finally {
    reader.forget()
  }
}
