import { errorCode } from '@vivarium/kafka-protocol'
import type { Log } from '@vivarium/platform'
import { paths } from '../metadata/zookeeper-layout.ts'
import { isCode, type ZooKeeperSession, zooKeeperErrorCode as znode } from '../metadata/zookeeper-session.ts'

/** Names that are valid as one segment of a znode path. Clients may send others. */
const pathStep = /^(?!\.{1,2}$)[^/\0]+$/

/**
 * Stores an offset in ZooKeeper, as consumers before Kafka 0.9 did (OffsetCommit v0). Returns the error code.
 */
export async function storeOffset(
  { zookeeper, log }: { zookeeper: ZooKeeperSession; log: Log },
  group: string,
  topic: string,
  partition: number,
  offset: number,
): Promise<number> {
  if (!pathStep.test(group)) return errorCode.INVALID_GROUP_ID
  const path = paths.consumerOffset(group, topic, partition)
  try {
    try {
      await zookeeper.setData(path, String(offset))
    } catch (error) {
      if (!isCode(error, znode.NONODE)) throw error
      await zookeeper.ensure(path, String(offset))
      // Another client may have created it first.
      await zookeeper.setData(path, String(offset))
    }
    return errorCode.NONE
  } catch (error) {
    log.named('kafka.server.KafkaApis').error(`Could not write ${path}`, error)
    return errorCode.UNKNOWN_SERVER_ERROR
  }
}

/** Reads an offset stored in ZooKeeper; null if there is none or it is not a number. */
export async function storedOffset(
  { zookeeper }: { zookeeper: ZooKeeperSession },
  group: string,
  topic: string,
  partition: number,
): Promise<number | null> {
  if (!pathStep.test(group)) return null
  const found = await zookeeper.read(paths.consumerOffset(group, topic, partition))
  const text = found?.data?.toString('utf8') ?? ''
  const offset = Number(text)
  return /^-?\d+$/.test(text) && Number.isSafeInteger(offset) ? offset : null
}
