// `npm run bench`: measures Vivarium and Apache's servers in turn on this machine. See
// `npm run bench -- --help`.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { Command, InvalidArgumentError } from 'commander'
import { fetchPeer } from '../tools/interop/peers.ts'
import * as clients from './clients.ts'
import * as compaction from './compaction.ts'
import * as idle from './idle.ts'
import * as kafka from './kafka.ts'
import { compileLoadPrograms } from './load-program.ts'
import * as logs from './logs.ts'
import * as pages from './pages.ts'
import { published } from './published.ts'
import * as queues from './queues.ts'
import * as recovery from './recovery.ts'
import {
  asCells,
  asTable,
  defaultWarmUpSeconds,
  type Figure,
  type Figures,
  isNamed,
  machine,
  type Options,
  origin,
  type Row,
  summarise,
} from './results.ts'
import { withResults } from './results-page.ts'
import * as scale from './scale.ts'
import * as streams from './streams.ts'
import * as transfers from './transfers.ts'
import * as zookeeper from './zookeeper.ts'

const resultsFile = fileURLToPath(new URL('results.md', import.meta.url))

/** Each suite's function measures Vivarium and others in turn, for the given number of rounds. */
const suites: Record<string, (options: Options) => Promise<Figures>> = {
  ZooKeeper: zookeeper.measure,
  Scale: scale.measure,
  Kafka: kafka.measure,
  Partitions: kafka.measurePartitions,
  Compaction: eachRound(compaction.measure),
  Queues: queues.measure,
  Streams: eachRound(streams.measure),
  Clients: eachRound(clients.measure),
  Pages: pages.measure,
  Transfers: transfers.measure,
  Logs: eachRound(logs.measure),
  Recovery: eachRound(recovery.measure),
  Idle: idle.measure,
}
const methods: Readonly<Record<string, string>> = {
  Clients: clients.method,
  Compaction: compaction.method,
  Queues: queues.method,
  Pages: pages.method,
  Transfers: transfers.method,
  Logs: logs.method,
  Scale: scale.method,
  Recovery: recovery.method,
  Idle: idle.method,
}

const command = new Command('npm run bench --')
  .description(
    'Compares the speed, latency, CPU and memory of Vivarium with Apache ZooKeeper and Kafka on this machine, and its Kafka client with others. Takes about two hours; needs java, mvn, gcc, go, python3 and, for TLS, the headers of OpenSSL.',
  )
  .argument(
    '[suites...]',
    'zookeeper, scale, kafka, partitions, compaction, queues, streams, clients, pages, transfers, logs, recovery, idle; default: all',
  )
  .option('--rounds <count>', 'how often to measure each side, in turn', rounds, 3)
  .option(
    '--only <text>',
    'measure only the workloads of scale, kafka, streams, clients or logs whose name contains this text, or one of several between |',
    '',
  )
  .option(
    '--state-mb <sizes>',
    'sizes of state for streams, such as 1000,10000; each needs five times as much disk',
    sizes,
    [1_000],
  )
  .option(
    '--warm-up-seconds <count>',
    'longest warm-up of each side for a load of kafka',
    count,
    defaultWarmUpSeconds,
  )
  .option(
    '--partitions <count>',
    'how many partitions the rows "many partitions" of kafka use',
    count,
    20_000,
  )
  .option('--published', 'measure only the rows of benchmarks/results.md')
  .option('--json', 'print JSON')
  .option('--save', 'with --published: update that page')
  .addHelpText(
    'after',
    '\nExamples:\n  npm run bench\n  npm run bench -- zookeeper --rounds 1\n  npm run bench -- kafka --only tls --rounds 2',
  )
  .parse()
const {
  json,
  save,
  published: isPublished,
  ...options
} = command.opts<Options & Partial<Record<'json' | 'save' | 'published', boolean>>>()
if (save && (!isPublished || options.rounds < 3 || options.warmUpSeconds! < defaultWarmUpSeconds))
  command.error('--save needs --published, at least three rounds, and the whole warm-up.')
const measured = save ? origin() : ''
const wanted = command.args.map(name => name.toLowerCase())
const known = Object.keys(isPublished ? published : suites)
const unknown = wanted.filter(name => !known.some(suite => suite.toLowerCase() === name))
if (unknown.length > 0) {
  console.error(`Unknown suite ${unknown.join(', ')}. Choose from: ${known.join(', ').toLowerCase()}.`)
  process.exit(2)
}

const names = known
  .filter(suite => wanted.length === 0 || wanted.includes(suite.toLowerCase()))
  .filter(suite => !isPublished || published[suite]!.only.some(text => isNamed(text, options.only)))
const needsApache = names.some(name => !['Clients', 'Pages', 'Logs', 'Recovery', 'Idle'].includes(name))
const missing =
  (needsApache ? await fetchPeer('apache-3.9') : null) ??
  (names.includes('Streams') ? await fetchPeer('kafka-streams') : null) ??
  (names.includes('Queues') ? await fetchPeer('apache-4.4') : null)
if (missing !== null) {
  console.error(`Cannot download Apache's servers, so there is nothing to compare with: ${missing}`)
  process.exit(1)
}
compileLoadPrograms()

const results: Record<string, Row[]> = {}
for (const name of names) {
  const selection = published[name]
  const only = isPublished
    ? selection!.only.filter(text => isNamed(text, options.only)).join('|')
    : options.only
  const rows = summarise(await suites[name]!({ ...options, only }))
  results[name] = rows
  if (!json) console.log(`\n${name}\n${asTable(rows)}`)
  if (!save) continue
  const page = existsSync(resultsFile) ? readFileSync(resultsFile, 'utf8') : ''
  const kept = rows.filter(({ workload }) => selection!.rows.test(workload))
  const run = { suite: name, method: methods[name] ?? '', origin: measured, rows: asCells(kept) }
  writeFileSync(resultsFile, withResults(page, run))
}
if (json) {
  const flat = Object.entries(results).map(([name, rows]) => [
    name,
    rows.map(({ values, ...row }) => ({ ...row, ...values })),
  ])
  console.log(JSON.stringify({ machine: machine(), results: Object.fromEntries(flat) }, null, 2))
}

/** Repeats a suite that starts its own servers for each round. */
function eachRound(
  measure: (only: string, options: Options) => Promise<Figures>,
): (options: Options) => Promise<Figures> {
  return async options => {
    const { rounds, only } = options
    const figures: Record<string, Figure[]> = {}
    for (let round = 1; round <= rounds; round++) {
      console.error(`Round ${round} of ${rounds} …`)
      for (const [side, measured] of Object.entries(await measure(only, options)))
        figures[side] = [...(figures[side] ?? []), ...measured]
    }
    return figures
  }
}

function rounds(text: string): number {
  const value = Number(text)
  if (!Number.isInteger(value) || value < 1 || value > 99)
    throw new InvalidArgumentError('Give a whole number from 1 to 99.')
  return value
}

function count(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Give a whole number above 0.')
  return Number(text)
}

function sizes(text: string): number[] {
  const values = text.split(',').map(Number)
  if (!values.every(value => Number.isInteger(value) && value >= 1))
    throw new InvalidArgumentError('Give whole numbers of megabytes, separated by commas.')
  return values
}
