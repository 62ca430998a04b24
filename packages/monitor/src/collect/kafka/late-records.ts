// Finds the records that the steps of a stream application have dropped as late. Each task commits them as named
// numbers in the metadata of its offsets (`streams/src/late-notes.ts`), so the monitor need not reach the application.
import type { PartitionOffset } from '@vivarium/kafka-client'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { LateRecords } from '../../records/groups.ts'

/** As in the application, a series of drops is over after a pause of this length. */
const seriesGapMs = 3_600_000
const maxSteps = 20
const lateNote = /"late:([\w.-]{1,250}):(records|by|at)":(\d{1,16})\b/g

/** Returns the steps that have dropped records within the last hour. */
export function lateRecordsIn(committed: readonly PartitionOffset[], wallMs: number): LateRecords[] {
  // A task with several inputs commits the same notes with each of them.
  const ofTasks = new Map<string, LateRecords>()
  for (const { partition, metadata } of committed)
    for (const series of seriesIn(metadata ?? '')) {
      const key = `${series.step} ${partition}`
      if (series.ts >= (ofTasks.get(key)?.ts ?? wallMs - seriesGapMs)) ofTasks.set(key, series)
    }
  return Array.from(Map.groupBy(ofTasks.values(), ({ step }) => step).values(), tasks =>
    tasks.reduce((a, b) => ({
      step: a.step,
      records: a.records + b.records,
      maxLateMs: Math.max(a.maxLateMs, b.maxLateMs),
      ts: Math.max(a.ts, b.ts),
    })),
  ).slice(0, maxSteps)
}

const fields = { records: 'records', by: 'maxLateMs', at: 'ts' } as const

function seriesIn(metadata: string): Iterable<LateRecords> {
  if (!metadata.includes('"late:')) return []
  const steps = new Map<string, LateRecords>()
  for (const [, step, note, value] of metadata.matchAll(lateNote)) {
    const series = getOrInsert(steps, step!, () => ({ step: step!, records: 0, maxLateMs: 0, ts: 0 }))
    series[fields[note as keyof typeof fields]] = Number(value)
  }
  return steps.values()
}
