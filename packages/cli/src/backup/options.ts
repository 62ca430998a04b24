import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Connections, Reporter } from '@vivarium/backup/internal'
import { markerName, Repository, SnapshotClient } from '@vivarium/backup/internal'
import { DirectoryStore, S3Store, Throttle, withPrefix } from '@vivarium/log-storage'
import { withRetries } from '@vivarium/log-storage/internal'
import { bypassProxy, instanceMetadataHosts } from '@vivarium/platform/internal'
import { isBug } from '@vivarium/platform/internal/base'
import { nodeClock, nodeDisk } from '@vivarium/platform/node'
import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-client'
import type { CommandIo } from '../io.ts'
import { connect, zooKeeperOptions } from '../kafka-tools/client-properties.ts'
import { type Options, UsageError } from '../tool/options.ts'
import { chosenProfile } from '../tool/profiles.ts'
import { clearProgress, Progress, transferText } from '../tool/progress.ts'
import { ToolError } from '../tool/tool-error.ts'
import { zooKeeperAccess } from '../zookeeper-access.ts'
import { parsePlace } from './place.ts'

export const placeOptions = {
  backup: { argument: '<place>', about: 'Where the backups are: a directory, or s3://bucket/prefix.' },
  's3-endpoint': {
    argument: '<url>',
    about: 'Address of an S3-compatible service. Credentials and region come from the AWS configuration.',
  },
} as const

export const ensembleOptions = {
  zookeeper: { argument: '<host:port,…/chroot>', about: 'ZooKeeper servers to connect to.' },
  ...zooKeeperOptions,
} as const

type PlaceOption = keyof typeof placeOptions
type EnsembleOption = keyof typeof ensembleOptions | 'cluster'

export const dryRunNotice = 'This was a dry run. To restore, replace --dry-run with --execute.\n'

const progressEveryMs = 2_000

export function reporterOn(io: CommandIo): Reporter {
  return {
    warn(message) {
      clearProgress(io.stderr)
      io.stderr.write(`Warning: ${message}\n`)
    },
    progress(verb, totalBytes) {
      // Each transfer has its own interval. Otherwise a quick one would print its start, and nothing after it.
      const progress = new Progress(io, progressEveryMs)
      const startedMs = performance.now()
      let doneBytes = 0
      return bytes => {
        doneBytes += bytes
        progress.show(`${verb} ${transferText(doneBytes, totalBytes, performance.now() - startedMs)}`)
      }
    },
  }
}

export async function openRepository(
  options: Options<PlaceOption>,
  warn: Reporter['warn'],
): Promise<Repository> {
  const place = parsePlace(options.filled('backup') ?? options.required('backup'), warn)
  if ('directory' in place) {
    const problem = `--s3-endpoint needs a backup location such as s3://bucket/prefix, but ${place.directory} is a local directory`
    if (options.has('s3-endpoint')) {
      if (!existsSync(join(place.directory, markerName))) throw new UsageError(problem)
      warn(problem)
    }
    return new Repository(new DirectoryStore(nodeDisk, place.directory))
  }
  bypassProxy(...instanceMetadataHosts())
  const store = await S3Store.openConfigured(place.bucket, options.url('s3-endpoint')).catch(
    (error: Error) => {
      throw new ToolError(error.message.replace('rsm.config.storage.s3.bucket.name', '--backup'))
    },
  )
  return new Repository(withPrefix(withRetries(store, nodeClock, warn), place.prefix))
}

/**
 * Connects to the ensemble that `--zookeeper` names. Without that option, connects to the ensemble of
 * `--cluster` or of the local cluster. If the address has a chroot, as in `zk:2181/kafka`, this function
 * returns the chroot separately. The client does not use the chroot: its paths start at the ensemble's root.
 */
export async function openEnsemble(
  options: Options<EnsembleOption>,
): Promise<{ zk: SnapshotClient; chroot: string }> {
  const profile = options.has('zookeeper')
    ? {}
    : await chosenProfile(options.value('cluster')).catch(error =>
        error instanceof ToolError ? null : Promise.reject(error),
      )
  const address = profile?.zookeeper ?? options.required('zookeeper')
  const [, connect = '', chroot = ''] = /^([^/]*)(.*?)\/?$/.exec(address) ?? []
  const access = await zooKeeperAccess(options.value('zk-tls-config-file') ?? profile?.zkTlsConfigFile)
  const zk = new SnapshotClient({ connect, renewsSession: true, ...access })
  await zk.connected(15_000).catch(error => zk.close().then(() => Promise.reject(error)))
  return { zk, chroot }
}

export async function openConnections(
  options: Options<PlaceOption | EnsembleOption | 'bootstrap-server' | 'command-config' | 'throttle'>,
  io: CommandIo,
  defaultThrottle: number,
): Promise<Connections & AsyncDisposable> {
  const bytesPerSecond =
    options.integer('throttle', { min: 1, max: Number.MAX_SAFE_INTEGER }) ?? defaultThrottle
  const reporter = reporterOn(io)
  const repository = await openRepository(options, reporter.warn)
  const cluster = await connect(options.required('bootstrap-server'), options.value('command-config'), io)
  const { zk, chroot } = await openEnsemble(options).catch(error =>
    cluster.close().then(() => Promise.reject(error)),
  )
  return {
    cluster,
    zk,
    chroot,
    repository,
    reporter,
    throttle: new Throttle(nodeClock, () => bytesPerSecond),
    [Symbol.asyncDispose]: () => zk.close().then(() => cluster.close()),
  }
}

/**
 * Turns failures of ZooKeeper, disks and buckets into messages for the user. Rethrows programming errors
 * unchanged, so that they keep their stack trace.
 */
export function explain(error: Error): never {
  if (error instanceof ToolError || error instanceof UsageError || isBug(error)) throw error
  if (['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? ''))
    throw new ToolError(
      `${error.message}. Fix: enlarge the disk, or remove old backups with vivarium backup --prune-only`,
    )
  const isDenied = error instanceof ZooKeeperError && error.code === errorCode.NOAUTH
  const fix = '. Fix: use credentials with all permissions on this znode, or back up with --exclude-znode'
  throw new ToolError(error.message + (isDenied ? fix : ''))
}
