import { produce } from '@vivarium/kafka-protocol'
import type { Block } from '../requests/block-pool.ts'

/** A request that has been received, but not decoded. */
export interface Frame {
  receivedMs: number
  block: Block
  start: number
  end: number
}

/** Returns −1 if the frame is too short to be a request. */
export function apiKeyOf({ block, start, end }: Frame): number {
  return end - start > 2 ? block.bytes.readInt16BE(start) : -1
}

export function isProduce(frame: Frame): boolean {
  return apiKeyOf(frame) === produce.key
}
