// Tasks report their progress in event time as notes, which are committed with their offsets.
import type { Node } from '../topology.ts'
import type { TimeDomain } from './domains.ts'

/** The names of the notes. They cannot collide with the notes of steps, whose names contain no colon. */
export const reportNotes = {
  /** The highest timestamp in the task's source partitions. */
  newest: ({ name }: TimeDomain) => `newest:${name}`,
  /** The lowest watermark of the task's source partitions. */
  read: ({ name }: TimeDomain) => `read:${name}`,
  /** The watermark of the records that the task has written to a repartition topic. */
  sent: ({ name }: TimeDomain, writer: Node) => `sent:${name}:${writer.name}`,
}

export function isReportNote(name: string): boolean {
  return Object.keys(reportNotes).some(kind => name.startsWith(`${kind}:`))
}

export interface Report {
  readonly task: string
  readonly notes: Pick<ReadonlyMap<string, number>, 'get'>
}

/** A time, and the task that has reported it. */
export interface Reported {
  readonly task: string
  readonly timeMs: number
}

/** The combined reports of all tasks of a domain. A task that has not reported yet counts as −1. */
export class DomainProgress {
  readonly #newest: Reported | undefined
  /** The watermarks of the tasks that read source partitions, lowest first. */
  readonly #read: readonly Reported[]
  /** The slowest writer of each repartition topic. */
  readonly #sent = new Map<string, Reported | undefined>()

  /** `reportsOf` returns a report for every task that runs a node. */
  constructor(domain: TimeDomain, reportsOf: (node: Node) => readonly Report[]) {
    const readers = domain.origins.flatMap(reportsOf)
    this.#newest = ascending(readers, reportNotes.newest(domain)).at(-1)
    this.#read = ascending(readers, reportNotes.read(domain))
    for (const writer of domain.writers)
      this.#sent.set(writer.sink!.topic!, ascending(reportsOf(writer), reportNotes.sent(domain, writer))[0])
  }

  /** Returns the watermark that an input has once all records that are in it now are processed. */
  targetOf({ source }: Node): Reported | undefined {
    // A repartition topic has no writers while a pattern matches no topic.
    return (source!.internal && this.#sent.get(source!.topics[0]!)) ?? this.#newest
  }

  /** Returns the task, other than `task`, whose source partitions are furthest behind. */
  slowestBeside(task: string): Reported | undefined {
    return this.#read.find(reported => reported.task !== task)
  }
}

function ascending(reports: readonly Report[], note: string): Reported[] {
  return reports
    .map(({ task, notes }) => ({ task, timeMs: notes.get(note) ?? -1 }))
    .sort((a, b) => a.timeMs - b.timeMs)
}
