// `npm run parts`: runs the long checks that are most overdue, and keeps their results in `.ci/parts.md`.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { Argument, Command, InvalidArgumentError } from 'commander'
import { fetchPeer, whatIs } from '../interop/peers.ts'
import { peersOf, scenarios } from '../interop/scenarios.ts'
import {
  canShareMachine,
  cleanCommit,
  dueParts,
  listParts,
  type Row,
  rowsIn,
  tableFile,
  updateRow,
} from './table.ts'

const checks = resolve('.ci/run')
const parts = listParts()

const program = new Command('npm run parts --')
  .description(
    `Runs the parts of .ci/run --all that have gone longest without a run, and writes each result to ${tableFile}. After Ctrl+C, the table has the results of all parts that have ended.`,
  )
  .addArgument(new Argument('[parts...]', 'run these parts, whatever the table says').choices(parts))
  .option(
    '--minutes <count>',
    'start no part that, judged by its last run, would end after this time',
    positive,
  )
  .option(
    '--jobs <count>',
    'how many parts may run at the same time, of those that can share the machine',
    positive,
    2,
  )
  .addHelpText('after', '\nExamples:\n  npm run parts -- --minutes 60\n  npm run parts -- fuzz invariants')
  .parse()
const { jobs, minutes: maxMinutes = Number.POSITIVE_INFINITY } = program.opts<{
  jobs: number
  minutes?: number
}>()
const named = program.args

const commit = cleanCommit()
if (commit === null)
  program.error(
    'The table names the commit of each run, so commit your changes first. .ci/run --part PART runs a part without the table.',
  )
const chosen =
  named.length > 0 ? readRows().filter(({ part }) => named.includes(part)) : dueParts(readRows(), ageOf)
if (chosen.length === 0) console.log(`All parts have passed on ${commit}.`)

let isInterrupted = false
const running = new Set<Promise<unknown>>()
for (const last of chosen) {
  const isShared = canShareMachine(last.part)
  while (running.size >= (isShared ? jobs : 1)) await Promise.race(running)
  if (isInterrupted) break
  if (process.uptime() / 60 + (last.minutes ?? 0) > maxMinutes) {
    console.log(`${last.part}: left out, because too little time remains`)
    continue
  }
  // Parts share the cache of downloads, so only one downloads at a time.
  const missing = await missingPrerequisitesOf(last.part)
  if (missing.length > 0) {
    record(last.part, { result: `needs ${missing.join('; ')}` })
    continue
  }
  const job: Promise<unknown> = run(last.part).then(() => running.delete(job))
  running.add(job)
  if (!isShared) await job
}
await Promise.all(running)

async function run(part: string): Promise<void> {
  const startedMs = performance.now()
  const env = { ...process.env, SAVE_FRESH_SEEDS: '1' }
  const child = spawn(checks, ['--part', part], { env, stdio: ['ignore', 'pipe', 'pipe'] })
  let skipped = 0
  const onLine = (line: string) => {
    skipped += skippedIn(line)
    console.log(`${part} | ${line}`)
  }
  for (const stream of [child.stdout, child.stderr]) createInterface(stream).on('line', onLine)
  const [status, signal] = await once(child, 'close')
  if (signal !== null) {
    console.error(`${part} was interrupted by ${signal}, so its row stays as it was.`)
    process.exitCode = 1
    isInterrupted = true
    return
  }
  const result = status === 0 ? 'passed' : 'failed'
  record(part, { result, skipped, minutes: Math.ceil((performance.now() - startedMs) / 60_000) })
}

/** Returns the number of skipped tests if the line closes a test run, in our summary or in Node's; otherwise 0. */
function skippedIn(line: string): number {
  const [, ours, nodes] = /^(?:\d+ passed, \d+ failed, (\d+) skipped|ℹ skipped (\d+))$/.exec(line) ?? []
  return Number(ours ?? nodes ?? 0)
}

function record(part: string, outcome: Pick<Row, 'result'> & Partial<Row>): void {
  updateRow(parts, part, () => ({ commit, ...outcome }))
  console.log(`${part}: ${outcome.result}`)
  if (outcome.result !== 'passed') process.exitCode = 1
}

/** Downloads the programs that a part tests against, and returns the names of those that cannot be had. */
async function missingPrerequisitesOf(part: string): Promise<string[]> {
  if (part === 'power-cuts') return canUseLoopDevices() ? [] : ['root and loop devices']
  const paths = scenarios.filter(scenario => `interop-${scenario.part}` === part).map(({ path }) => path)
  const missing = []
  for (const peer of peersOf(paths)) {
    const reason = await fetchPeer(peer)
    if (reason === null) continue
    // The reason may name folders and hosts of this machine, so it stays out of the table.
    console.error(`${part} needs ${whatIs(peer)}: ${reason}`)
    missing.push(whatIs(peer))
  }
  return missing
}

function readRows(): Row[] {
  return rowsIn(readFileSync(tableFile, 'utf8'), parts)
}

/** A commit that this clone lacks is older than all others. */
function ageOf(earlier: string): number {
  const { status, stdout } = spawnSync('git', ['rev-list', '--count', `${earlier}..HEAD`], {
    encoding: 'utf8',
  })
  return status === 0 ? Number(stdout) : Number.POSITIVE_INFINITY
}

function positive(text: string): number {
  if (!/^[1-9]\d{0,5}$/.test(text)) throw new InvalidArgumentError('Give a whole number of at least 1.')
  return Number(text)
}

function canUseLoopDevices(): boolean {
  return process.getuid?.() === 0 && spawnSync('losetup', ['--find']).status === 0
}
