// Measures a table of workloads, each at two sizes, so that a cost that grows faster than its input shows.
import { execFile } from 'node:child_process'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { eventOf } from '../../load/client-settings.ts'
import type { Options } from '../../rig/options.ts'
import { less, type Row } from '../../rig/results.ts'
import { inRounds, type Turn } from '../../rig/rounds.ts'
import { ours } from '../../rig/sides.ts'

interface Cost {
  readonly ms: number
  readonly peakMb?: number
}

/** The ways to do a workload once, by the name of the side. */
export type Sides = Record<string, () => Promise<Cost>>

export interface Workloads<Input> {
  /** The small size, and what it counts. */
  readonly size: readonly [count: number, things: string]
  /** Prepares the input that all workloads of one size share. */
  readonly prepare: (count: number) => Promise<Input> | Input
  readonly workloads: Readonly<Record<string, (input: Input) => Sides>>
}

const growth = 100
/** With this limit for the rounds of one workload, the suite takes about ten minutes. */
const longestSeconds = 4

export const vivarium = join(ours.root, 'bin', 'vivarium')

export async function* compare<Input>(
  options: Options,
  { size: [small, things], prepare, workloads }: Workloads<Input>,
): AsyncGenerator<Row> {
  const limits = { ...options, seconds: Math.min(options.seconds, longestSeconds) }
  for (const count of [small, small * growth]) {
    let input: Input | undefined
    for (const [title, sidesOf] of Object.entries(workloads)) {
      const name = `${title}, ${count.toLocaleString('en')} ${things}`
      if (!options.isWanted(name)) continue
      input ??= await prepare(count)
      const turns = Object.entries(sidesOf(input)).map(([side, run]) => [side, turnOf(name, run)])
      yield* await inRounds(limits, Object.fromEntries(turns))
    }
  }
}

function turnOf(name: string, run: Sides[string]): Turn {
  return async () => {
    const { ms, peakMb } = await run()
    return [less(name, 'ms', ms), ...(peakMb === undefined ? [] : [less(`${name}: memory`, 'MB', peakMb)])]
  }
}

export async function timed(work: () => unknown): Promise<Cost> {
  const startedMs = performance.now()
  await work()
  return { ms: performance.now() - startedMs }
}

/** Runs a command line without its output, and rejects if it fails. The memory is that of its largest process. */
export async function shell(line: string): Promise<Cost> {
  const startedMs = performance.now()
  const bash = ['bash', '-o', 'pipefail', '-c', `exec >/dev/null; ${line}`]
  const { stderr } = await promisify(execFile)('/usr/bin/time', ['--format', '\n%M', ...bash])
  return { ms: performance.now() - startedMs, peakMb: Number(stderr.trim().split('\n').at(-1)) / 1024 }
}

/** Makes sides of command lines. */
export function commands(lines: Readonly<Record<string, string>>): Sides {
  return Object.fromEntries(Object.entries(lines).map(([side, line]) => [side, () => shell(line)]))
}

export function scratchFolder() {
  return mkdtempDisposable(join(tmpdir(), 'bench-'))
}

/** Writes a file with an event in each line, and returns its path. */
export async function writeEvents(folder: string, count: number, bytes: number): Promise<string> {
  const file = join(folder, `events-${count}`)
  await writeFile(file, Array.from({ length: count }, (_, index) => `${eventOf(index, bytes)}\n`).join(''))
  return file
}

/** The command line with which kcat writes its input to a topic, as safely as Vivarium's producer does. */
export function kcatInto(broker: string, topic: string): string {
  return `kcat -P -b ${broker} -t ${topic} -X enable.idempotence=true`
}

/**
 * The command line with which kcat prints the first records of a topic. With its default limits, it stops
 * fetching for a second whenever it is 100,000 records ahead of its output.
 */
export function kcatFrom(broker: string, topic: string, count: number): string {
  return `kcat -C -b ${broker} -t ${topic} -c ${count} -X queued.min.messages=10000000 -X queued.max.messages.kbytes=1000000`
}
