// How much a consumer of old records, which must come from the disk, delays the consumers of new ones.
import { execFile } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { applicationLoad } from './applications.ts'
import { LineProgram } from './line-program.ts'
import { compileApplicationLoad, runLoadProgram } from './load-program.ts'
import { type Figure, isNamed, less, more, type Options } from './results.ts'
import { inTurn, type Kind, kinds, Servers } from './servers.ts'
import { create } from './topics.ts'
import { warmUp } from './warm-up.ts'

const name = 'cold history'
const rate = 1_000
const seconds = 4
const evictEveryMs = 250
const batchBytes = 16 * 1024
const partitions = 6
/** The same for both sides, because a smaller history is back in the page cache sooner. */
const historyBytes = 1e9

export async function compareColdReads(figures: Record<Kind, Figure[]>, options: Options): Promise<void> {
  if (!isNamed(name, options.only)) return
  await using stack = new AsyncDisposableStack()
  const measures = {} as Record<Kind, () => Promise<Figure[]>>
  for (const kind of kinds) measures[kind] = await prepare(stack, kind, options)
  for (const kind of inTurn(options.rounds)) figures[kind].push(...(await measures[kind]()))
}

/** Starts a warm broker with its history. Resolves to the function that measures a round. */
async function prepare(
  stack: AsyncDisposableStack,
  kind: Kind,
  { warmUpSeconds }: Options,
): Promise<() => Promise<Figure[]>> {
  const servers = stack.use(new Servers(kind, { deletesSoon: false }))
  const zookeeper = await servers.startZooKeeper(1)
  const port = (await servers.startBrokers(1, zookeeper.ports))[0]!.plain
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
  const second = async () => {
    await readHistory(1)
    const { cpu, records } = await tail(rate, 1)
    return { cpu: cpu * 1e6, requests: records }
  }
  await warmUp(servers, name, second, warmUpSeconds)
  return async () => {
    await evictHistory(servers)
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
}

/** Removes the segments from the page cache. */
async function evictHistory(servers: Servers): Promise<void> {
  const script =
    'for file in "$0"/history-*/*.log; do sync "$file"; dd if="$file" iflag=nocache count=0 status=none; done'
  await promisify(execFile)('sh', ['-e', '-c', script, servers.logDirectory(0)])
}
