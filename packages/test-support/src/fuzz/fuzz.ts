import { getHeapStatistics } from 'node:v8'
import type { TargetKind } from './target.ts'

const stallMs = 50
const memoryFactor = 8
/**
 * How many times an input is run again after it has exceeded a CPU or memory limit. Contention, the JIT
 * compiler or the garbage collector can push one run over a limit, but not this many runs in a row.
 */
const repetitions = 8

interface Usage {
  cpuMs: number
  bytes: number
}

function usage(): Usage {
  const { user, system } = process.threadCpuUsage()
  // Unlike process.memoryUsage, this makes no system call, which takes longer than most inputs.
  const { used_heap_size, external_memory } = getHeapStatistics()
  return { cpuMs: (user + system) / 1000, bytes: used_heap_size + external_memory }
}

/**
 * Creates a fuzz target, feeds it inputs that are derived from the seed, and runs its final check. Resolves
 * to the number of inputs. Rejects with an error that describes the failure and how to reproduce it. With
 * `isTimed`, excessive use of CPU or memory also counts as a failure.
 */
export async function fuzz(
  name: string,
  seed: number,
  { kinds, isTimed = true }: { kinds: Readonly<Record<string, TargetKind>>; isTimed?: boolean },
): Promise<number> {
  const { inputsPerSeed, slackBytes, open } = kinds[name]!
  const target = await open(seed)
  let at = 0
  let input = Buffer.alloc(0)
  try {
    for (; at < inputsPerSeed; at++) {
      input = target.input() as Buffer<ArrayBuffer>
      const measure = () => excessOf(() => target.feed(input), input.length * memoryFactor + slackBytes)
      let excess = await measure()
      if (at < 100 || !isTimed) continue
      for (let i = 0; i < repetitions && excess !== null; i++) excess = await measure()
      if (excess !== null) throw new Error(`${excess}, and too much in ${repetitions} runs before`)
    }
    await target.finish()
  } catch (error) {
    const { message } = error as Error
    throw new Error(
      `${name}, seed ${seed}, input ${at} of ${input.length} bytes (${input.subarray(0, 200).toString('hex')}): ${message}`,
      { cause: error },
    )
  }
  return at
}

/** Returns the limit that was exceeded, or null. */
async function excessOf(feed: () => Promise<void>, maxBytes: number): Promise<string | null> {
  const before = usage()
  await feed()
  const after = usage()
  const cpuMs = after.cpuMs - before.cpuMs
  if (cpuMs > stallMs) return `it took ${Math.round(cpuMs)} ms of CPU`
  const bytes = after.bytes - before.bytes
  if (bytes > maxBytes) return `it took ${bytes} bytes of memory`
  return null
}
