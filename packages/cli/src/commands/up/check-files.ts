// Checks the files that a command is about to write for its servers, with the readers of those servers.
import { ConfigError, type Disk, readJvmFlags } from '@vivarium/platform'
import { jvmVariables } from '@vivarium/platform/internal'
import { contextOptions, nodeDisk, ownName } from '@vivarium/platform/node'
import { ToolError } from '../../tool/tool-error.ts'
import type { PlannedProcess } from './plan/planned.ts'

type Reader = (disk: Disk, path: string) => Promise<unknown>

/** Each reader is loaded on demand, and without the rest of its server. */
const readers: Record<PlannedProcess['role'], Reader> = {
  async server(disk, path) {
    const { readSettings } = await import('@vivarium/zookeeper-server/internal/settings')
    return readSettings(disk, path, readJvmFlags(process.env, jvmVariables.zooKeeperServer))
  },
  async broker(disk, path) {
    const { readSettings } = await import('@vivarium/broker/internal/settings')
    return readSettings(disk, path, [], readJvmFlags(process.env, jvmVariables.broker).properties, ownName)
  },
  async registry(disk, path) {
    const { readSettings } = await import('@vivarium/registry/internal/settings')
    return readSettings(disk, path, contextOptions)
  },
  async monitor(disk, path) {
    const { readConfig } = await import('@vivarium/monitor/internal/config')
    return readConfig(disk, path)
  },
  async dashboard(disk, path) {
    const { readConfig } = await import('@vivarium/dashboard/internal/config')
    return readConfig(disk, path)
  },
}

/** Throws a ToolError if one of the processes would reject its configuration, once `files` have been written. */
export async function checkFiles(
  processes: readonly Pick<PlannedProcess, 'name' | 'role' | 'configFile'>[],
  files: ReadonlyMap<string, string>,
): Promise<void> {
  const disk: Disk = {
    ...nodeDisk,
    readFile: async path => (files.has(path) ? Buffer.from(files.get(path)!) : nodeDisk.readFile(path)),
  }
  for (const { name, role, configFile } of processes)
    await readers[role](disk, configFile).catch(error => {
      if (!(error instanceof ConfigError)) throw error
      throw new ToolError(`No configuration was written, because ${name} would reject it. ${error.message}`)
    })
}
