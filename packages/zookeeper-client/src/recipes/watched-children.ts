import { errorCode } from '@vivarium/zookeeper-protocol'
import { orMissing } from '../follow.ts'
import { ignore } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'

/** Text of all children by name. `changed` is called once a child has been created, deleted or changed. */
export async function watchedChildren(
  zk: ZooKeeper,
  path: string,
  changed: () => void,
): Promise<ReadonlyMap<string, string>> {
  const parent = await orMissing(zk, path, changed, () => zk.getChildren(path, { watch: changed }))
  const texts = await Promise.all(
    (parent?.children ?? []).sort().map(async name => {
      // If the child was deleted in the meantime, the watch on the names reports it.
      const child = await zk.getData(`${path}/${name}`, { watch: changed }).catch(ignore(errorCode.NONODE))
      return child === undefined ? [] : [[name, child.data?.toString() ?? ''] as const]
    }),
  )
  return new Map(texts.flat())
}
