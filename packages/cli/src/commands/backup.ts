import { pathProblem } from '@vivarium/zookeeper-protocol'
import { megabytes } from '../backup/common.ts'
import { type Backup, holdsPositions, partitionsOf, sizeOf } from '../backup/format.ts'
import {
  ensembleOptions,
  explain,
  openConnections,
  openRepository,
  placeOptions,
  reporterOn,
} from '../backup/options.ts'
import { takeBackup } from '../backup/take-backup.ts'
import type { CommandIo } from '../io.ts'
import { clusterOptions } from '../kafka-tools/client-properties.ts'
import { UsageError } from '../tool/options.ts'
import type { Output } from '../tool/output.ts'
import { addProfile } from '../tool/profiles.ts'
import { timeOfSince } from '../tool/since.ts'
import { type Given, ToolError, tool } from '../tool/tool.ts'

const defaultThrottle = 50_000_000
const secrecy = 'A backup holds credentials and all records, unencrypted. Keep it private.'

const spec = {
  name: 'vivarium backup',
  about: 'Back up a running cluster, incrementally, or list and verify backups.',
  defaultCluster: 'own choice',
  misuseExitCode: 2,
  plainWords: { actions: ['list', 'verify'] },
  options: {
    ...clusterOptions,
    ...ensembleOptions,
    ...placeOptions,
    list: { about: 'List the complete backups. Needs no cluster.' },
    verify: { about: 'Read a backup, and check every checksum. Needs no cluster.' },
    'backup-id': { argument: '<id>', about: 'The backup to verify.', default: 'the newest' },
    throttle: { argument: '<bytes/s>', about: 'Maximum rate of copying.', default: String(defaultThrottle) },
    'keep-last': { argument: '<count>', about: 'Afterwards, prune all but this many backups.' },
    'keep-within': {
      argument: '<age>',
      about: 'Afterwards, prune backups older than this, such as 30d, unless --keep-last keeps them.',
    },
    'exclude-znode': { argument: '<path>', about: 'Leave out this subtree.', isRepeatable: true },
  },
  examples: [
    'vivarium backup --backup /mnt/backups --keep-last 7',
    'vivarium backup --bootstrap-server kafka1:9092 --zookeeper zk1:2181 --backup s3://backups/prod',
    'vivarium backup verify --backup /mnt/backups',
  ],
  notes: `${secrecy} An interrupted backup resumes when it is run again. vivarium restore reads it back.`,
} as const

export const run = tool<keyof typeof spec.options>(spec, (options, io, out) => {
  const [action, other] = options.among(['list', 'verify'])
  if (other !== undefined) throw new UsageError('Pass either list or verify')
  if (options.has('backup-id') && action !== 'verify') throw new UsageError('--backup-id is only for verify')
  return { list, verify, backUp }[action ?? 'backUp'](options, io, out).catch(explain)
})

function summaryOf({ id, clusterId, timeMs, znodes, topics: all }: Backup) {
  const topics = all.map(({ name }) => name).filter(name => !holdsPositions(name))
  const data = {
    id,
    clusterId,
    timeMs,
    topics,
    sizeBytes: sizeOf(partitionsOf(all)),
    znodes: znodes.count,
    zxid: znodes.zxid,
  }
  return {
    data,
    text: `topics: ${topics.length} (${megabytes(data.sizeBytes)}), znodes: ${znodes.count} (zxid ${znodes.zxid})`,
  }
}

async function list(options: Given<typeof spec>, io: CommandIo, out: Output): Promise<number> {
  const repository = await openRepository(options)
  const ids = await repository.ids()
  if (ids.length === 0) out.text(`${repository.address} has no complete backup.\n`)
  let exitCode = 0
  for (const id of ids) {
    try {
      const { data, text } = summaryOf(await repository.read(id))
      out.result(data, `${id}  ${text}\n`)
    } catch (error) {
      if (!(error instanceof ToolError)) throw error
      io.stderr.write(`${error.message}\n`)
      exitCode = 1
    }
  }
  return exitCode
}

async function verify(options: Given<typeof spec>, io: CommandIo, out: Output): Promise<number> {
  const repository = await openRepository(options)
  const backup = await repository.find(options.filled('backup-id'))
  await repository.verify(backup, backup.topics, reporterOn(io))
  const { data, text } = summaryOf(backup)
  out.result(data, `Backup ${backup.id} is intact; ${text}.\n`)
  return 0
}

async function backUp(options: Given<typeof spec>, io: CommandIo, out: Output): Promise<number> {
  const count = options.integer('keep-last', { min: 1 })
  const age = options.value('keep-within')
  const oldestMs = age === null ? Number.POSITIVE_INFINITY : timeOfSince(age, Date.now(), 'keep-within')
  const isExpired = ({ timeMs }: Backup, newerCount: number) =>
    (count ?? age) !== null && newerCount >= (count ?? 0) && timeMs < oldestMs
  const excludedZnodes = options.values('exclude-znode')
  for (const path of excludedZnodes)
    if (pathProblem(path) !== null) throw new UsageError(`--exclude-znode ${path}: ${pathProblem(path)}`)
  const addressed = await addProfile<keyof typeof spec.options>({ ...spec, defaultCluster: 'local' }, options)
  await using connections = await openConnections(addressed, io, defaultThrottle)
  process.umask(0o077)
  const { backup, copiedBytes, pruned } = await takeBackup(connections, { excludedZnodes, isExpired })
  const { data, text } = summaryOf(backup)
  out.result(
    { ...data, copiedBytes, pruned },
    `Backup ${backup.id} is complete; ${text}; ${megabytes(copiedBytes)} copied.\n`,
  )
  out.text(`${pruned.map(id => `Pruned backup ${id}.\n`).join('')}${secrecy}\n`)
  return 0
}
