import { existsSync, statfsSync } from 'node:fs'

/** Runs a write to a folder of state. An error then names the folder and the free space, because LMDB reports a full disk as an I/O error. */
export function writingTo<T>(folder: string, write: () => T): T {
  try {
    return write()
  } catch (error) {
    const space = existsSync(folder) ? statfsSync(folder) : null
    const free = space === null ? '' : `, where ${Math.floor((space.bavail * space.bsize) / 1e6)} MB are free`
    throw new Error(
      `cannot write state to ${folder}${free}: ${(error as Error).message}. Make room there, or choose another folder with the option 'state'; the changelogs have all committed state`,
      { cause: error },
    )
  }
}
