import { join, resolve } from 'node:path'
import {
  ConfigError,
  type DirectorySetting,
  type Disk,
  isDiskError,
  type Property,
  parseProperties,
  pathWarning,
  refuseMisreadDirectory,
} from '@vivarium/platform'
import { nullOnFailure } from '@vivarium/platform/internal/base'
import type { BrokerValues } from './keys.ts'

const embeddedFolder = 'embedded-zookeeper'

type Given = ReadonlyMap<string, Property>

/** The log directories, with the setting that lists them. Throws a ConfigError if there are none. */
export function readLogDirs(file: string, values: BrokerValues, given: Given): readonly DirectorySetting[] {
  const key = values['log.dirs'] === null ? 'log.dir' : 'log.dirs'
  const where = given.get(key)?.where ?? file
  const paths = pathsIn(values[key]!)
  if (paths.length > 0) return paths.map(path => ({ key, path, where }))
  const [problem, fix] = ['names no log directory', 'give at least one path']
  throw new ConfigError({ key, value: values[key], where, problem, fix })
}

/**
 * Checks the log directories before the broker starts, and returns warnings. Rejects with a ConfigError if a
 * directory holds KRaft data, or if it is empty while a directory with the same name in another character
 * encoding has data.
 */
export async function examineLogDirs(
  disk: Disk,
  directories: readonly DirectorySetting[],
  given: Given,
): Promise<string[]> {
  for (const [index, directory] of directories.entries()) {
    if (!given.has(directory.key)) await refuseNewDefault(disk, directory)
    await refuseKraftData(disk, directory)
    const misread = pathsIn(given.get(directory.key)?.misread ?? '')[index]
    if (misread !== undefined) await refuseMisreadDirectory(disk, directory, misread)
  }
  return directories.map(pathWarning).filter(warning => warning !== null)
}

/** The default is in the temporary directory, which systems empty. Only a broker that already uses it may go on. */
async function refuseNewDefault(disk: Disk, { path, where }: DirectorySetting): Promise<void> {
  if ((await disk.stat(path)) !== null) return
  throw new ConfigError({
    key: 'log.dirs',
    where,
    problem: `is not set, and records in ${path} could be lost at the next restart`,
    fix: 'set it to a lasting directory, such as /var/lib/kafka',
  })
}

/**
 * KRaft writes version 1 of `meta.properties`. A KRaft directory is refused, because this broker cannot read
 * the KRaft metadata log, and so would not know the directory's topics.
 */
async function refuseKraftData(disk: Disk, { key, path, where }: DirectorySetting): Promise<void> {
  const content = await disk.readFile(join(path, 'meta.properties')).catch(error => {
    // A missing file marks a new directory. A failing disk is reported when the broker opens it.
    if (!isDiskError(error)) throw error
    return ''
  })
  if (parseProperties(content, 'meta.properties').get('version')?.value !== '1') return
  throw new ConfigError({
    key,
    value: path,
    where,
    problem: 'holds the data of a KRaft cluster, which Vivarium cannot open; nothing was changed',
    fix: 'use an empty directory, and copy the topics with MirrorMaker',
  })
}

/**
 * Returns the directory of an embedded ZooKeeper server, which `kafka-storage.sh format --standalone`
 * creates; null if there is none.
 */
export async function findStandaloneFolder(disk: Disk, logDirs: readonly string[]): Promise<string | null> {
  for (const folder of logDirs.map(path => join(path, embeddedFolder))) {
    // A failing disk is reported when the broker opens it.
    if ((await disk.stat(folder).catch(nullOnFailure)) !== null) return folder
  }
  return null
}

/**
 * Returns the data directory of a single node's embedded ZooKeeper server. Rejects if the log directories
 * contain partitions but no ZooKeeper data.
 */
export async function findEmbeddedZooKeeper(
  disk: Disk,
  directories: readonly DirectorySetting[],
): Promise<string> {
  const folders = directories.map(({ path }) => join(path, embeddedFolder))
  for (const folder of folders) if ((await disk.stat(join(folder, 'version-2'))) !== null) return folder
  for (const { key, path, where } of directories) {
    const names = (await disk.list(path)) ?? []
    if (!names.some(name => /.-\d+$/.test(name))) continue
    throw new ConfigError({
      key,
      value: path,
      where,
      problem: 'has partitions, but not the directory embedded-zookeeper with their metadata',
      fix: 'restore that directory; or set zookeeper.connect to the ensemble that these partitions belong to; or use an empty directory',
    })
  }
  return folders[0]!
}

function pathsIn(list: string): string[] {
  const paths = list.split(',').map(path => path.trim())
  return paths.filter(path => path !== '').map(path => resolve(path))
}
