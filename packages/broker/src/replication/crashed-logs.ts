/**
 * Remembers which log directories have been through a crash, so that their replicas do not lead unchecked
 * (`controller/leader-choice.ts`).
 *
 * An operator may restart a broker while its partitions still wait for the other replicas. That graceful shutdown must
 * not hide the crash, so it leaves a file in each directory with a replica that has neither led nor caught up since.
 */
import { join } from 'node:path'
import type { LogDirectory, PartitionLog } from '@vivarium/log-storage'
import { type Disk, isDiskError } from '@vivarium/platform'

/** Apache's brokers have no such file, and ignore it. */
const fileName = '.crashed'

export class CrashedLogs {
  readonly #disk: Disk
  readonly #crashed: LogDirectory[] = []
  readonly #marked = new Set<LogDirectory>()

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** Call this when the logs are open. */
  async find(directories: readonly LogDirectory[]): Promise<void> {
    for (const directory of directories.filter(({ failure }) => failure === null)) {
      const mark = await this.#disk.stat(join(directory.path, fileName)).catch(ignoreDiskError)
      if (mark !== null) this.#marked.add(directory)
      if (mark !== null || !directory.wasClean) this.#crashed.push(directory)
    }
  }

  has(log: PartitionLog): boolean {
    return this.#crashed.some(directory => directory.get(log.topic, log.partition) === log)
  }

  /** Call this before the logs are closed. */
  async remember(isUnchecked: (log: PartitionLog) => boolean): Promise<void> {
    for (const directory of this.#crashed.filter(({ failure }) => failure === null)) {
      const path = join(directory.path, fileName)
      const isNeeded = [...directory.partitions()].some(isUnchecked)
      if (isNeeded === this.#marked.has(directory)) continue
      await (isNeeded ? this.#disk.replaceFile(path, '') : this.#disk.remove(path)).catch(ignoreDiskError)
    }
  }
}

/** The log directory notices and reports the failure of its disk itself. */
function ignoreDiskError(error: unknown): null {
  if (!isDiskError(error)) throw error
  return null
}
