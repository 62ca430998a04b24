import { errorCode } from '@vivarium/kafka-protocol'
import {
  nextProducerIdBlock,
  type ProducerIdBlock,
  paths,
  readProducerIdBlock,
  writeProducerIdBlock,
} from '../metadata/zookeeper-layout.ts'
import type { ControllerContext } from './controller-context.ts'
import { type Deciding, read, write, znodeCode } from './effects.ts'

const maxAttempts = 20

export interface AllocationAnswer {
  errorCode: number
  block: ProducerIdBlock | null
}

/**
 * Reserves a block of producer ids for a broker that requests it from the controller (KIP-730). Apache's
 * brokers have sent this request since Kafka 3.0.
 *
 * ZooKeeper may have been restored from an older copy, so each controller's first block skips a random number
 * of ids, as in `transactions/producer-ids.ts`.
 */
export function* allocateProducerIds(
  context: ControllerContext,
  broker: number,
  brokerEpoch: number,
): Deciding<AllocationAnswer> {
  const refused = (code: number) => ({ errorCode: code, block: null })
  const known = context.brokers.get(broker)
  if (known === undefined) return refused(errorCode.BROKER_ID_NOT_REGISTERED)
  if (known.epoch !== brokerEpoch) return refused(errorCode.STALE_BROKER_EPOCH)
  const path = paths.producerIdBlock
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const [znode] = yield* read([path])
    const { start, end } = nextProducerIdBlock(readProducerIdBlock(znode?.data ?? null), broker)
    const gap = start > (context.lastProducerId ?? start) ? 0 : context.newProducerIdGap()
    const block = { broker, start: start + gap, end: end + gap }
    const data = writeProducerIdBlock(block)
    const [result] = yield* write([{ op: 'set', path, data, version: znode?.version ?? -1 }])
    if (result?.code === znodeCode.OK) {
      context.lastProducerId = block.end
      return { errorCode: errorCode.NONE, block }
    }
    // Another broker has taken this block directly in ZooKeeper.
    if (result?.code !== znodeCode.BADVERSION) break
  }
  context.note(`Could not reserve producer ids for broker ${broker}`)
  return refused(errorCode.UNKNOWN_SERVER_ERROR)
}
