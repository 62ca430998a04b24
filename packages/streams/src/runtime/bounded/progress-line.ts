// Shows the progress of a run with `untilEnd` in one line of a terminal. Other outputs get nothing.
import type { StartOptions, StreamsEvent } from '../options.ts'

export type Progress = Extract<StreamsEvent, { type: 'progress' }>

const eraseLine = '\r\x1b[K'
/** The phase that the line of a run shows, by the options of that run. Each thread of `workers` reports its end. */
const shown = new WeakMap<StartOptions, Progress['phase']>()

export function showProgress(applicationId: string, progress: Progress, options: StartOptions): void {
  const isDone = progress.phase === 'done'
  if (!process.stderr.isTTY || (isDone && shown.get(options) === 'done')) return
  shown.set(options, progress.phase)
  process.stderr.write(`${eraseLine}${applicationId}: ${progressText(progress)}${isDone ? '\n' : ''}`)
}

/** Makes room for a warning. */
export function clearProgress(options: StartOptions): void {
  if ((shown.get(options) ?? 'done') !== 'done') process.stderr.write(eraseLine)
}

function progressText({ read, total, phase }: Progress): string {
  const [some, all] = [read, total].map(count => count.toLocaleString('en-US'))
  if (phase === 'reading') return `read ${some} of ${all} offsets (${Math.floor((100 * read) / total)} %)`
  return `read ${all} offsets, ${phase === 'done' ? 'done' : 'finishing'}`
}
