import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { TurnRecords } from './turns.ts'

export type Servers = 'ours' | 'apache'

/** An application with an ordinary bug. It talks only to the servers of its `Stage`, and its work is bounded. */
export interface CarelessClient<Stage> {
  readonly title: string
  /** The public report that describes such a client. */
  readonly source: string
  /** Stores the client's data, and returns the function that misbehaves. Only that function is measured. */
  prepare(stage: Stage): Promise<() => Promise<unknown>>
}

/** Servers that a test has started, with a well-behaved client. */
export interface Observed {
  readonly pids: readonly number[]
  /** The client port of the server under test. */
  readonly port: number
  /** Returns the servers' recent warnings, to explain a failure. */
  warnings(): string
  /** Makes one round of the well-behaved client's requests. Rejects if one of them fails. */
  behave(): Promise<unknown>
  /** Returns a text that changes with each election, and whenever a broker is fenced. */
  leadership(): Promise<string>
}

export interface Outcome {
  readonly hasFailedOver: boolean
  /** The errors that the well-behaved client got. */
  readonly errors: readonly string[]
  readonly longestRoundMs: number
  /** The largest growth of a server's resident memory. */
  readonly growthMb: number
  /** CPU time; 0 for Apache's servers, which have no event loop. */
  readonly longestTurnMs: number
  /** Why the careless client did not finish; null if it did. */
  readonly ownFailure: string | null
}

const maxMisbehaviourMs = 90_000
/** A failover that the last requests cause needs this long to show. */
const aftermathMs = 2_500

export async function observe(
  stage: Observed,
  turns: TurnRecords,
  misbehave: () => Promise<unknown>,
): Promise<Outcome> {
  const leadership = await stage.leadership()
  const errors: string[] = []
  let longestRoundMs = 0
  let ownFailure: string | null = null
  let isOver = false
  const behave = async () => {
    for (; !isOver; await sleep(50)) {
      const startedMs = performance.now()
      await stage.behave().catch((error: Error) => errors.push(error.message))
      longestRoundMs = Math.max(longestRoundMs, performance.now() - startedMs)
    }
  }
  const run = async () => {
    // Production has its well-behaved clients before the careless one appears.
    await sleep(1_000)
    const timeout = sleep(maxMisbehaviourMs, 'timed out', { ref: false })
    const ending = misbehave().then(
      () => null,
      (error: Error) => error.message,
    )
    ownFailure = await Promise.race([ending, timeout])
    await sleep(aftermathMs)
  }
  using memory = watchMemory(stage.pids)
  const behaving = behave()
  turns.reset(stage.pids)
  await run()
  isOver = true
  await behaving
  return {
    hasFailedOver: leadership !== (await stage.leadership().catch(() => 'none')),
    errors,
    longestRoundMs,
    growthMb: memory.growthMb,
    longestTurnMs: turns.longestMs(stage.pids),
    ownFailure,
  }
}

function watchMemory(pids: readonly number[]) {
  const before = pids.map(residentMb)
  const timer = setInterval(() => {
    const growths = pids.map((pid, at) => residentMb(pid) - before[at]!)
    watch.growthMb = Math.max(watch.growthMb, ...growths)
  }, 50)
  const watch = { growthMb: 0, [Symbol.dispose]: () => clearInterval(timer) }
  return watch
}

/** Returns 0 if the server has exited, as Apache's can when it runs out of memory. */
function residentMb(pid: number): number {
  try {
    return Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024
  } catch (error) {
    if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code!)) throw error
    return 0
  }
}

export const range = (length: number): number[] => Array.from({ length }, (_, at) => at)

/** Runs `task` `count` times, with `concurrency` runs at once, and returns the results. */
export async function repeat<T>(
  count: number,
  concurrency: number,
  task: (index: number) => Promise<T>,
): Promise<T[]> {
  const results: T[] = []
  const indexes = range(count).values()
  const work = async () => {
    for (const index of indexes) results[index] = await task(index)
  }
  await Promise.all(range(concurrency).map(work))
  return results
}

export function lastWarnings(outputs: readonly string[]): string {
  return outputs
    .map(
      text =>
        text
          .match(/^.*(WARN|ERROR).*$/gm)
          ?.slice(-8)
          .join('\n') ?? '',
    )
    .join('\n----\n')
}
