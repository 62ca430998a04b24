// A task commits its watermark with its offsets, so that tools can show it without reaching an instance.
// Notes are numbers, so the input is stored as an index into the `topics` of the task's sub-topology.
import type { TaskWatermark } from '../diagnostics.ts'
import { partitionOfTask, subOf } from './membership.ts'
import type { Notes } from './notes.ts'

export function watermarkNotes(
  watermark: TaskWatermark | null,
  topics: readonly string[],
): [string, number][] {
  const upstream = watermark?.upstreamTask
  return [
    ['watermark', watermark?.timeMs ?? -1],
    ['held:input', watermark ? topics.indexOf(watermark.topic) : -1],
    ['held:sub', upstream ? subOf(upstream) : -1],
    ['held:partition', upstream ? partitionOfTask(upstream) : -1],
  ]
}

export function watermarkIn(
  notes: Notes,
  topics: readonly string[],
  partition: number,
): TaskWatermark | null {
  const topic = topics[notes.get('held:input') ?? -1]
  if (topic === undefined) return null
  const sub = notes.get('held:sub')
  const upstreamTask = sub === undefined ? null : `${sub}_${notes.get('held:partition')}`
  return { timeMs: notes.get('watermark') ?? -1, topic, partition, upstreamTask }
}
