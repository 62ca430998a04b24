import type { PartitionOffset } from '@vivarium/kafka-client'
import { readNotes } from '../time/notes.ts'

/** The notes in which a task commits how far it has come in a run. */
export const runNotes = {
  /** The run to which the other notes belong. */
  id: 'run:id',
  /** The number of stages whose endings the task has completed. */
  stages: 'run:stages',
  /** 1 if the task has work left that its offsets do not show, such as records that wait for a table. */
  isWaiting: 'run:waiting',
  /** 1 once the task has emitted a final result. */
  hasClosed: 'run:closed',
}

/** Whether any task has committed final results of a run. */
export function hasClosedIn(runId: number, committed: readonly PartitionOffset[]): boolean {
  return committed
    .map(({ metadata }) => readNotes(metadata))
    .some(notes => notes.get(runNotes.id) === runId && notes.get(runNotes.hasClosed) === 1)
}
