import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ConfigError, type FileLock, lockDirectory, parseProperties } from '@vivarium/platform'
import { resolveDataDirectory } from '@vivarium/platform/internal'
import { nodeDisk } from '@vivarium/platform/node'
import { versionFolder } from '@vivarium/zookeeper-server/files'
import { dryRunNotice, dryRunOption } from '../../tool/conventions.ts'
import { ToolError, tool } from '../../tool/tool.ts'
import { readNamedFile } from '../../tool/tool-error.ts'
import { zkEnvironment } from './zk-server-environment.ts'

const spec = {
  name: 'zkServer-initialize',
  about: 'Create the data directories and the file myid of a ZooKeeper server.',
  options: {
    configfile: {
      argument: '<file>',
      about: 'The server’s settings. Default: zoo.cfg in ZOOCFGDIR or conf.',
    },
    myid: { argument: '<id>', about: 'The server’s id in its ensemble.' },
    force: { about: 'Delete the snapshots and transaction logs that exist.' },
    ...dryRunOption,
  },
  examples: [
    'zkServer-initialize.sh --configfile=conf/zoo3.cfg --myid=1',
    'zkServer-initialize.sh --configfile=conf/zoo3.cfg --myid=1 --force --dry-run',
  ],
} as const

/** Apache's zkServer-initialize.sh. Unlike that script, it refuses to delete the data of a running server. */
export const run = tool<keyof typeof spec.options>(spec, async (options, _, out) => {
  const id = options.integer('myid', { min: 0 })
  const file = options.filled('configfile') ?? zkEnvironment(null, undefined).configFile
  if (!existsSync(file)) throw new ToolError(`Unable to find config file at ${file}`)
  const settings = parseProperties(await readNamedFile(file), file)
  const directories = ['dataDir', 'dataLogDir'].flatMap(key => {
    const path = settings.get(key)?.value.trim()
    return path ? [{ key, path: resolveDataDirectory(path, file), where: file }] : []
  })
  if (directories[0]?.key !== 'dataDir') throw new ToolError(`Unable to determine dataDir from ${file}`)
  const dataDir = directories[0].path
  if (directories[1]?.path === dataDir) directories.pop()
  const used = directories.find(({ path }) => existsSync(versionFolder(path)))
  if (used !== undefined && !options.has('force'))
    throw new ToolError(
      `ZooKeeper ${used.key === 'dataDir' ? 'data' : 'txnlog'} directory already exists at ${used.path} (or use --force to force re-initialization)`,
    )
  const folders = directories.map(({ path }) => versionFolder(path))
  if (options.has('dry-run')) {
    out.result({ folders, myid: id, isDryRun: true }, `Would create or empty ${folders.join(' and ')}\n`)
    return out.notice(dryRunNotice)
  }

  const myidFile = join(dataDir, 'myid')
  const locks: FileLock[] = []
  try {
    for (const directory of directories) locks.push(await lockDirectory(nodeDisk, directory))
    if (options.has('force')) out.text('Force enabled, data/txnlog directories will be re-initialized\n')
    for (const path of [myidFile, ...folders]) await rm(path, { recursive: true, force: true })
    for (const folder of folders) await nodeDisk.makeDirectory(folder)
    if (id !== null) await writeFile(myidFile, `${id}\n`)
    await writeFile(join(dataDir, 'initialize'), '')
  } catch (error) {
    throw error instanceof ConfigError ? new ToolError(error.message) : error
  } finally {
    for (const lock of locks) lock.release()
  }
  const hint = `No myid provided, be sure to specify it in ${myidFile} if using non-standalone`
  out.result({ folders, myid: id }, `${id === null ? hint : `Using myid of ${id}`}\n`)
})
