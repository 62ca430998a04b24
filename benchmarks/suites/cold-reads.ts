// How much a consumer of old records, which must come from the disk, delays the consumers of new ones.
import { execFile } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { LineProgram } from '../load/line-program.ts'
import { compileApplicationLoad, runLoadProgram } from '../load/load-program.ts'
import type { Options } from '../rig/options.ts'
import { type Figure, less, more, type Row } from '../rig/results.ts'
import { inRounds, turnsOf } from '../rig/rounds.ts'
import { type RunningCluster, type Servers, startClusters } from '../rig/servers.ts'
import { withoutKraft } from '../rig/sides.ts'
import { create } from '../rig/topics.ts'
import { warmUp } from '../rig/warm-up.ts'
import { applicationLoad } from './applications.ts'

const name = 'cold history'
const rate = 1_000
const seconds = 4
const evictEveryMs = 250
/** A virtual disk can stall for 200 ms shortly after the previous turn's reading, which is not part of "without it". */
const quietMs = 2_000
const batchBytes = 16 * 1024
const partitions = 6
/** The same for all sides, because a smaller history is back in the page cache sooner. */
const historyBytes = 1e9

interface Prepared extends RunningCluster {
  readonly warmUpStep: () => Promise<{ cpu: number; requests: number }>
  readonly measure: () => Promise<Figure[]>
}

export async function* compareColdReads(options: Options): AsyncGenerator<Row> {
  if (!options.isWanted(name)) return
  await using stack = new AsyncDisposableStack()
  const clusters = await startClusters(stack, withoutKraft(options.sides), { brokers: 1, deletesSoon: false })
  const prepared: Prepared[] = []
  for (const cluster of clusters) prepared.push(await prepare(stack, cluster))
  await warmUp(prepared, name, ({ warmUpStep }) => warmUpStep(), options)
  yield* await inRounds(
    options,
    turnsOf(prepared, ({ measure }) => measure()),
  )
}

/** Writes the history to a broker, and starts the reader of new records. */
async function prepare(stack: AsyncDisposableStack, cluster: RunningCluster): Promise<Prepared> {
  const { servers } = cluster
  const port = cluster.ports.plain
  await create(port, 1, [
    { name: 'history', partitions },
    { name: 'recent', partitions: 12 },
  ])
  for (let writtenBytes = 0; writtenBytes < historyBytes; ) {
    const args = [port, 'history', 'produce', batchBytes, 1, partitions, 5, 0.25]
    writtenBytes += ((await runLoadProgram('kafka-load', args)) as { bytes: number }).bytes
  }
  const program = stack.use(
    await LineProgram.start(compileApplicationLoad(), [`127.0.0.1:${port}`, 'recent']),
  )
  const tail = applicationLoad(servers, program, 'none')
  const readHistory = (forSeconds: number) => {
    const args = [port, 'history', 'fetch', batchBytes, 1024 * 1024, partitions, 1, forSeconds]
    return runLoadProgram('kafka-load', args) as Promise<{ bytes: number; seconds: number }>
  }
  const warmUpStep = async () => {
    await readHistory(1)
    const { cpu, records } = await tail(rate, 1)
    return { cpu: cpu * 1e6, requests: records }
  }
  const measure = async () => {
    await evictHistory(servers)
    await delay(quietMs)
    const alone = await tail(rate, seconds)
    const together = Promise.all([tail(rate, seconds), readHistory(seconds)])
    while ((await Promise.race([together, delay(evictEveryMs, 'evict')])) === 'evict')
      await evictHistory(servers)
    const [beside, history] = await together
    return [
      more(`${name}: read`, 'MB/s', history.bytes / 1e6 / history.seconds),
      less(`${name}: 99th percentile of new records without it`, 'ms', alone.p99Ms),
      less(`${name}: 99th percentile of new records beside it`, 'ms', beside.p99Ms),
    ]
  }
  return { ...cluster, warmUpStep, measure }
}

/** Removes the segments from the page cache. */
async function evictHistory(servers: Servers): Promise<void> {
  const script =
    'for file in "$0"/history-*/*.log; do sync "$file"; dd if="$file" iflag=nocache count=0 status=none; done'
  await promisify(execFile)('sh', ['-e', '-c', script, servers.logDirectory(0)])
}
