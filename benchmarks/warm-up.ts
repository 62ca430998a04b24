import { readdirSync, readFileSync } from 'node:fs'
import { setPriority } from 'node:os'
import { cpuSecondsOf, type Servers } from './servers.ts'

/** Servers are compared with themselves over this many runs of a second. */
const window = 4
/** They are warm once a request costs more than this part of what it cost one window earlier … */
const gain = 0.95
/** … and the JVMs' compilers take less than this part of their CPU time. */
const compilingShare = 0.05
/** Beside the busy threads of three brokers on two cores, the compilers would need many minutes. */
const compilersNice = -10

/**
 * Repeats a load of one second until the servers are warm. A JVM is slow until it has compiled the busy code.
 * The cost of a request alone does not show when it has: it falls slowly, and other programs on the machine
 * change it more.
 */
export async function warmUp(
  servers: Servers,
  name: string,
  run: () => Promise<{ cpu: number; requests: number }>,
  longestSeconds = 240,
): Promise<void> {
  const runs: { cost: number; cpu: number; compiling: number }[] = []
  const sum = (from: number, of: keyof (typeof runs)[number]) =>
    runs
      .slice(from)
      .slice(0, window)
      .reduce((total, one) => total + one[of], 0)
  const compilers = servers.pids.flatMap(compilersOf)
  const compiled = () => compilers.reduce((total, { path }) => total + cpuSecondsOf(path) * 1e6, 0)
  prioritise(compilers, compilersNice)
  try {
    while (runs.length < longestSeconds) {
      const before = compiled()
      const { cpu, requests } = await run()
      runs.push({ cost: cpu / requests, cpu, compiling: compiled() - before })
      const isSteady = runs.length >= 2 * window && sum(-window, 'cost') > gain * sum(-2 * window, 'cost')
      if (isSteady && sum(-window, 'compiling') < compilingShare * sum(-window, 'cpu'))
        return console.error(`  ${servers.kind}: ${name}: warm after ${runs.length} s`)
    }
    console.error(
      `  ${servers.kind}: ${name}: NOT warm after ${longestSeconds} s. Measure again on a quiet machine, or with a longer --warm-up-seconds.`,
    )
  } finally {
    prioritise(compilers, 0)
  }
}

interface Thread {
  readonly id: number
  readonly path: string
}

/** The threads in which a JVM compiles. Other processes have none. */
function compilersOf(pid: number): Thread[] {
  return readdirSync(`/proc/${pid}/task`)
    .map(id => ({ id: Number(id), path: `/proc/${pid}/task/${id}` }))
    .filter(({ path }) => /^C[12] Compiler/.test(nameOf(path)))
}

function nameOf(thread: string): string {
  try {
    return readFileSync(`${thread}/comm`, 'utf8')
  } catch {
    // The thread has ended since it was listed.
    return ''
  }
}

/** Only root may raise a priority. For others, warming up takes longer. */
function prioritise(threads: readonly Thread[], nice: number): void {
  if (process.getuid?.() === 0) for (const { id } of threads) setPriority(id, nice)
}
