import { paths, readControllerEpoch, writeController } from '../metadata/zookeeper-layout.ts'
import { isCode, type ZooKeeperSession, zooKeeperErrorCode as znode } from '../metadata/zookeeper-session.ts'

/**
 * Creates `/controller` and bumps the controller epoch in one transaction. Returns null if another broker won
 * the race. `fencedSession` is the ZooKeeper session of a fenced controller. If it is given, the transaction
 * first deletes that session's `/controller` znode. The transaction cannot delete the znode of a later
 * controller by mistake, because every election bumps the epoch, and the transaction checks the version of
 * the epoch's znode.
 */
export async function claimController(
  zookeeper: ZooKeeperSession,
  { id, wallMs, fencedSession }: { id: number; wallMs: number; fencedSession: bigint | null },
): Promise<{ epoch: number; epochVersion: number } | null> {
  await zookeeper.ensure(paths.controllerEpoch, '0')
  const current = await zookeeper.getData(paths.controllerEpoch)
  const epoch = readControllerEpoch(current.data) + 1
  if (fencedSession !== null && (await zookeeper.exists(paths.controller))?.ephemeralOwner !== fencedSession)
    return null
  try {
    const results = await zookeeper.multi([
      ...(fencedSession === null ? [] : [{ op: 'delete', path: paths.controller } as const]),
      { op: 'create', path: paths.controller, data: writeController(id, wallMs), mode: 'ephemeral' },
      { op: 'setData', path: paths.controllerEpoch, data: String(epoch), version: current.stat.version },
    ])
    return { epoch, epochVersion: results.at(-1)!.stat!.version }
  } catch (error) {
    if (![znode.NODEEXISTS, znode.NONODE, znode.BADVERSION].some(code => isCode(error, code))) throw error
    // This request may have been retried after a lost connection, and the first attempt succeeded.
    const owner = await zookeeper.exists(paths.controller)
    const now = await zookeeper.getData(paths.controllerEpoch)
    const isOwn = owner?.ephemeralOwner === zookeeper.sessionId && readControllerEpoch(now.data) === epoch
    return isOwn ? { epoch, epochVersion: now.stat.version } : null
  }
}
