import { getOrInsert } from '@vivarium/platform/internal/base'
import type { DiskLoad, Target } from './model.ts'

/** Counts the bytes that reassignments bring to each disk and take away from it. */
export class DiskLedger {
  readonly #accounts = new Map<DiskLoad, { usedBytes: number; arrivingBytes: number; leavingBytes: number }>()

  arrive(disk: DiskLoad, bytes: number): void {
    this.#accountOf(disk).arrivingBytes += bytes
  }

  leave(disk: DiskLoad, bytes: number): void {
    this.#accountOf(disk).leavingBytes += bytes
  }

  /** The bytes that the disk can still take. Leaving replicas do not add to it, because they are deleted last. */
  roomOn(disk: DiskLoad): number {
    const { usedBytes, arrivingBytes } = this.#accountOf(disk)
    return disk.limitBytes - usedBytes - arrivingBytes
  }

  /** The bytes by which the disk exceeds its limit when all reassignments are complete. Negative if it does not. */
  excessOn(disk: DiskLoad): number {
    return -this.roomOn(disk) - this.#accountOf(disk).leavingBytes
  }

  /** Returns the disk with the most room, or undefined if a replica of this size fits on none. */
  diskFor<D extends DiskLoad>(disks: readonly D[], bytes: number): D | undefined {
    let best: D | undefined
    for (const disk of disks)
      if (this.roomOn(disk) >= (best === undefined ? bytes : this.roomOn(best) + 1)) best = disk
    return best
  }

  /** Treats all reassignments as complete. Returns whether that has freed any space. */
  settle(): boolean {
    let hasChanged = false
    for (const [disk, { usedBytes, arrivingBytes, leavingBytes }] of this.#accounts) {
      if (leavingBytes > 0) hasChanged = true
      this.#accounts.set(disk, {
        usedBytes: usedBytes + arrivingBytes - leavingBytes,
        arrivingBytes: 0,
        leavingBytes: 0,
      })
    }
    return hasChanged
  }

  #accountOf(disk: DiskLoad) {
    return getOrInsert(this.#accounts, disk, () => ({
      usedBytes: disk.usedBytes,
      arrivingBytes: 0,
      leavingBytes: 0,
    }))
  }
}

/** The capacity of each broker, or null if any is unknown. Brokers that share a disk get equal parts of it. */
export function capacitiesOf(brokers: readonly Target[]): number[] | null {
  if (brokers.some(({ disks = [] }) => disks.length === 0)) return null
  const sharers = Map.groupBy(
    brokers.flatMap(({ disks = [] }) => disks),
    disk => disk,
  )
  const partOf = (disk: DiskLoad) => Math.max(1, disk.capacityBytes / sharers.get(disk)!.length)
  return brokers.map(({ disks = [] }) => disks.reduce((sum, disk) => sum + partOf(disk), 0))
}
