import { existsSync, statSync } from 'node:fs'
import { rm, stat } from 'node:fs/promises'
import { parseProperties } from '@vivarium/platform'
import { resolveDataDirectory } from '@vivarium/platform/internal'
import { nodeDisk } from '@vivarium/platform/node'
import { needlessFiles, versionFolder } from '@vivarium/zookeeper-server/files'
import { dryRunNotice, dryRunOption } from '../../tool/conventions.ts'
import { UsageError } from '../../tool/options.ts'
import { ToolError, tool } from '../../tool/tool.ts'
import { readNamedFile } from '../../tool/tool-error.ts'
import { hasConfigDirectory, zkEnvironment } from '../servers/zk-server-environment.ts'

const spec = {
  name: 'zkCleanup',
  about: 'Delete old snapshots and transaction logs of ZooKeeper.',
  words: '[<log directory> [<data directory>]]',
  options: {
    count: { short: 'n', argument: '<count>', about: 'Snapshots to keep, at least 3.' },
    config: {
      argument: '<path>',
      about:
        'Take the directories from this zoo.cfg, or from the one in this directory. Default: ZOOCFGDIR, or a clone’s conf.',
    },
    ...dryRunOption,
  },
  examples: [
    'zkCleanup.sh --config config/zoo.cfg -n 5',
    'zkCleanup.sh data/zookeeper -n 5',
    'zkCleanup.sh /logs/zookeeper /data/zookeeper -n 5',
  ],
  notes:
    'Keeps the newest complete snapshots, and all logs that are needed to start from them. Servers do the same automatically with autopurge.purgeInterval.',
} as const

const minSnapshotsKept = 3

/** Apache's zkCleanup. */
export const run = tool<keyof typeof spec.options>(spec, async (options, _, out) => {
  const count = options.integer('count')
  if (count === null || count < minSnapshotsKept)
    throw new UsageError('count should be greater than or equal to 3')
  const [logs, snapshots = logs] = await directoriesOf(options.words, options.filled('config'))
  const folders = { snapshots: existing(snapshots!), logs: existing(logs!) }
  for (const path of await needlessFiles(nodeDisk, folders, count)) {
    if (options.has('dry-run')) {
      out.result({ path, isDryRun: true }, `Would remove file: ${path}\n`)
      continue
    }
    const { mtime } = await stat(path)
    await rm(path)
    out.result({ removed: path }, `Removing file: ${mtime.toLocaleString('en-US')}\t${path}\n`)
  }
  if (options.has('dry-run')) out.notice(dryRunNotice)
})

async function directoriesOf(words: readonly string[], config: string | null): Promise<readonly string[]> {
  if ((config !== null && words.length > 0) || words.length > 2)
    throw new UsageError('Pass the log directory and the snapshot directory, or --config')
  if (words.length > 0) return words
  if (config === null && !hasConfigDirectory())
    throw new UsageError(
      'Name the directory of zoo.cfg with --config or ZOOCFGDIR, or pass the data directory',
    )
  const isFile = config !== null && !statSync(config, { throwIfNoEntry: false })?.isDirectory()
  const file = isFile ? config : zkEnvironment(config, undefined).configFile
  if (!existsSync(file))
    throw new ToolError(
      `${file} does not exist. Fix: name the directory of zoo.cfg with --config, or pass the data directory`,
    )
  const properties = parseProperties(await readNamedFile(file), file)
  const data = properties.get('dataDir')?.value.trim()
  if (!data) throw new ToolError(`${file} has no dataDir`)
  return [properties.get('dataLogDir')?.value.trim() || data, data].map(path =>
    resolveDataDirectory(path, file),
  ) as [string, string]
}

function existing(directory: string): string {
  const folder = versionFolder(directory)
  if (!existsSync(folder))
    throw new ToolError(`${directory} is not a ZooKeeper data directory: it has no version-2 subdirectory`)
  return folder
}
