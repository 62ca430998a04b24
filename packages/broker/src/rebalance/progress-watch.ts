import { partitionKey, partitionName } from '@vivarium/kafka-protocol/internal'
import { formatSize } from '@vivarium/platform/internal/base'
import type { Move } from '../planner/index.ts'
import { addedBrokers } from './host.ts'

const maxStallMs = 30_000

/** Notices that a rebalance has stopped making progress, whatever the reason. Pure. */
export class ProgressWatch {
  #progressMs: number
  /** The ongoing moves by `partitionKey`, each with the fewest bytes that it has ever had left to copy. */
  #leastRemaining = new Map<string, Move>()

  constructor(nowMs: number) {
    this.#progressMs = nowMs
  }

  noteProgress(nowMs: number): void {
    this.#progressMs = nowMs
  }

  /** Takes the ongoing moves with the bytes that they have left. A move has made progress if it is closer than ever, or has ended. */
  observe(ongoing: readonly Move[], nowMs: number): void {
    const before = this.#leastRemaining
    this.#leastRemaining = new Map(ongoing.map(move => [partitionKey(move), move]))
    for (const [key, earlier] of before) {
      const move = this.#leastRemaining.get(key)
      if (move === undefined || move.bytes < earlier.bytes) this.noteProgress(nowMs)
      else this.#leastRemaining.set(key, { ...move, bytes: earlier.bytes })
    }
  }

  /** Describes the stall; empty while there is progress. */
  problem(nowMs: number, throttle: number): string {
    if (nowMs - this.#progressMs < maxStallMs) return ''
    const duration = `${maxStallMs / 1_000} s`
    const move = this.#leastRemaining.values().find(move => addedBrokers(move).length > 0)
    if (move === undefined)
      return `The controller has not been able to reassign a partition for ${duration}. Fix: check its connection to ZooKeeper with vivarium doctor`
    return `The new replica of ${partitionName(move)} on broker ${addedBrokers(move).join(', ')} has not come closer to its leader for ${duration}. Fix: if producers write more than the throttle of ${formatSize(throttle)}/s, run the command again with a higher --throttle; otherwise see /health of that broker`
  }
}
