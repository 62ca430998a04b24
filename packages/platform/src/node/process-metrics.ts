import type { PerformanceNodeEntry } from 'node:perf_hooks'
import type { Metric, Sample } from '../metrics.ts'

const { readdirSync, readFileSync } = process.getBuiltinModule('node:fs')

/** Counts garbage collections from now on. */
class Collections {
  readonly #byKind = new Map([
    ['minor', { count: 0, seconds: 0 }],
    ['major', { count: 0, seconds: 0 }],
  ])

  constructor() {
    const { constants, PerformanceObserver } = process.getBuiltinModule('node:perf_hooks')
    const gcNames: Readonly<Record<number, string>> = {
      [constants.NODE_PERFORMANCE_GC_MINOR]: 'minor',
      [constants.NODE_PERFORMANCE_GC_MAJOR]: 'major',
      [constants.NODE_PERFORMANCE_GC_INCREMENTAL]: 'incremental',
      [constants.NODE_PERFORMANCE_GC_WEAKCB]: 'weak callbacks',
    }
    new PerformanceObserver(list => {
      for (const { detail, duration } of list.getEntries() as PerformanceNodeEntry[]) {
        const name = gcNames[(detail as { kind: number }).kind] ?? 'other'
        const kind = this.#byKind.get(name) ?? { count: 0, seconds: 0 }
        this.#byKind.set(name, { count: kind.count + 1, seconds: kind.seconds + duration / 1000 })
      }
    }).observe({ entryTypes: ['gc'] })
  }

  samples(field: 'count' | 'seconds'): Sample[] {
    return [...this.#byKind].map(([gc, kind]) => [{ gc }, kind[field]])
  }
}

/**
 * Returns the metrics of the process, under the names that dashboards for Apache's servers expect. The JVM
 * memory metrics report the JavaScript heap, so that the dashboards' memory panels work too. Values that come
 * from /proc are available only on Linux.
 */
export function processMetrics(): readonly Metric<unknown>[] {
  // Loaded only in servers, so that commands start faster.
  const { getHeapStatistics } = process.getBuiltinModule('node:v8')
  const collections = new Collections()
  const startSeconds = (Date.now() - performance.now()) / 1000
  return [
    {
      name: 'process_cpu_seconds_total',
      kind: 'counter',
      about: 'CPU time of the process.',
      read: () => {
        const { user, system } = process.cpuUsage()
        return (user + system) / 1e6
      },
    },
    {
      name: 'process_start_time_seconds',
      kind: 'gauge',
      about: 'When the process started, in seconds since the Unix epoch.',
      read: () => startSeconds,
    },
    {
      name: 'process_resident_memory_bytes',
      kind: 'gauge',
      about: 'Memory of the process.',
      read: () => fromProc(() => process.memoryUsage.rss()),
    },
    {
      name: 'process_open_fds',
      kind: 'gauge',
      about: 'Open files and sockets.',
      read: openFiles,
    },
    {
      name: 'process_max_fds',
      kind: 'gauge',
      about: 'Maximum number of open files and sockets.',
      read: maxOpenFiles,
    },
    {
      name: 'jvm_memory_used_bytes',
      alias: 'jvm_memory_bytes_used',
      kind: 'gauge',
      about: 'Used memory of the JavaScript heap, and outside of it.',
      read: () => {
        const { used_heap_size: heapUsed, external_memory: external } = getHeapStatistics()
        return [
          [{ area: 'heap' }, heapUsed],
          [{ area: 'nonheap' }, external],
        ]
      },
    },
    {
      name: 'jvm_memory_committed_bytes',
      alias: 'jvm_memory_bytes_committed',
      kind: 'gauge',
      about: 'Memory that the JavaScript heap has taken from the system.',
      read: () => [[{ area: 'heap' }, getHeapStatistics().total_heap_size]],
    },
    {
      name: 'jvm_memory_max_bytes',
      alias: 'jvm_memory_bytes_max',
      kind: 'gauge',
      about: 'Maximum size of the JavaScript heap.',
      read: () => [[{ area: 'heap' }, getHeapStatistics().heap_size_limit]],
    },
    {
      name: 'jvm_gc_collection_seconds_count',
      kind: 'counter',
      about: 'Garbage collections of the JavaScript heap.',
      read: () => collections.samples('count'),
    },
    {
      name: 'jvm_gc_collection_seconds_sum',
      kind: 'counter',
      about: 'Time that garbage collections took.',
      read: () => collections.samples('seconds'),
    },
  ]
}

const idleWindowMs = 30_000

/** Returns a function for the event loop's idle ratio over the last 30 to 60 seconds. */
export function idleRatio(): () => number {
  const { performance } = process.getBuiltinModule('node:perf_hooks')
  let before = performance.eventLoopUtilization()
  let last = before
  setInterval(() => {
    before = last
    last = performance.eventLoopUtilization()
  }, idleWindowMs).unref()
  return () => 1 - performance.eventLoopUtilization(before).utilization
}

/** Bytes that the process has read from or written to disks; NaN where the system does not report it. */
export function diskBytes(direction: 'read' | 'write'): number {
  return fromProc(() => numberAfter('/proc/self/io', new RegExp(`^${direction}_bytes: (\\d+)`, 'm')))
}

/** Returns the process's limit on open files, or NaN if the operating system does not report the limit. */
export function maxOpenFiles(): number {
  return fromProc(() => numberAfter('/proc/self/limits', /^Max open files +(\d+)/m))
}

export const openFiles = (): number => fromProc(() => readdirSync('/proc/self/fd').length)

function numberAfter(path: string, pattern: RegExp): number {
  return Number(pattern.exec(readFileSync(path, 'utf8'))?.[1] ?? Number.NaN)
}

function fromProc(read: () => number): number {
  try {
    return read()
  } catch {
    return Number.NaN
  }
}
