// Guards against a data directory that is empty by mistake, for example because its disk is not mounted.
import { join } from 'node:path'
import { ConfigError, type DirectorySetting, type Disk } from '@vivarium/platform'
import { versionFolder } from './file-names.ts'

/**
 * Implements `datadir.autocreate=false`: rejects with a ConfigError if an operator has not created all the
 * directories.
 */
export async function requireDirectories(
  disk: Disk,
  directories: readonly DirectorySetting[],
): Promise<void> {
  for (const { key, path, where } of directories) {
    const folder = versionFolder(path)
    if ((await disk.stat(folder)) !== null) continue
    const fix = `check that its disk is mounted; for a new server, create ${folder}`
    throw new ConfigError({
      key,
      value: path,
      where,
      problem: 'has no data, and datadir.autocreate is false',
      fix,
    })
  }
}

/**
 * Returns the paths of any `initialize` files in the data directories. An operator creates such a file to
 * allow one start with an empty database despite `db.autocreate=false`.
 */
export async function initializeFiles(
  disk: Disk,
  directories: readonly DirectorySetting[],
): Promise<string[]> {
  const paths = directories.map(({ path }) => join(path, 'initialize'))
  const found = await Promise.all(paths.map(path => disk.stat(path)))
  return paths.filter((_, index) => found[index] !== null)
}
