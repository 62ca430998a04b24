import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { defaultDataDirectory } from '../installation.ts'
import { type ClusterFile, readClusterFile } from './cluster-file.ts'

export const watchesDirectory: string = join(defaultDataDirectory, 'watch')

/** The default data directory of `vivarium watch` for the cluster at this `host:port`. */
export function watchDirectoryOf(address: string, root = watchesDirectory): string {
  return join(root, address.replace(/[^\w.-]+/g, '-'))
}

export interface RunningWatch {
  directory: string
  cluster: ClusterFile & Required<Pick<ClusterFile, 'watch'>>
}

/**
 * Lists the running instances of `vivarium watch` that use a default data directory. An instance with a
 * custom directory must be named with `--data`.
 */
export function runningWatches(): RunningWatch[] {
  if (!existsSync(watchesDirectory)) return []
  return readdirSync(watchesDirectory, { withFileTypes: true }).flatMap(entry => {
    const directory = join(watchesDirectory, entry.name)
    const cluster = entry.isDirectory() ? readClusterFile(directory) : null
    return cluster?.watch === undefined ? [] : [{ directory, cluster: { ...cluster, watch: cluster.watch } }]
  })
}
