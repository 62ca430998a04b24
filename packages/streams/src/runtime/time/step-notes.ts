/**
 * Keeps the clock of each step with the step's state, whatever a deployment does to the tasks.
 *
 * A task commits the notes of its steps in the metadata of its offsets. A deployment can merge tasks, split them,
 * or put a step behind another topic, so a starting task looks for each step's notes among all offsets of its
 * partition number, and takes the latest. Each start of a task has a higher stamp than the notes that it found.
 *
 * Invariants:
 * - A task that overwrites the only copy of another task's notes carries them along, under a prefix.
 * - Notes count only while the step has state, so a reset of the application also resets its clocks.
 */
import type { PartitionOffset } from '@vivarium/kafka-client'
import type { Node } from '../../step.ts'
import type { SubTopology, Topology } from '../../topology.ts'
import { type Notes, readNotes } from './notes.ts'

const stampNote = 'start:stamp'
const carried = 'carried:'

/** The notes of one step, as one offset has them. */
interface Copy {
  readonly notes: ReadonlyMap<string, number>
  /** Missing for earlier releases. */
  readonly stamp: number | undefined
  /** Whether the offset belongs to the starting task. */
  readonly isOwn: boolean
}

export class StepNotes {
  readonly #steps: readonly Node[]
  /** The value of every note of the task's steps; −1 if there is none. */
  readonly #found = new Map<string, number>()
  readonly #extra = new Map<string, number>()

  /** `others` are the offsets of the same partition number that are not the task's own. */
  constructor(
    { nodes }: Topology,
    sub: SubTopology,
    offsets: { own: readonly PartitionOffset[]; others: readonly PartitionOffset[] },
    hasState: (step: Node) => boolean,
  ) {
    const all = [...offsets.own, ...offsets.others].map((offset, i) => ({
      notes: readNotes(offset.metadata),
      isOwn: i < offsets.own.length,
    }))
    const timed = nodes.filter(({ operator }) => operator.time !== undefined)
    this.#steps = timed.filter(step => sub.nodes.includes(step))
    let stamp = Math.max(0, ...all.map(({ notes }) => notes.get(stampNote) ?? 0))
    for (const step of timed) {
      const copies = all.flatMap(({ notes, isOwn }) => copiesOf(step, notes, isOwn))
      const latest = copies.reduce<Copy | undefined>(
        (a, b) => (a === undefined || isLater(b, a) ? b : a),
        undefined,
      )
      stamp = Math.max(stamp, latest?.stamp ?? 0)
      if (this.#steps.includes(step)) this.#adopt(step, hasState(step) ? latest : undefined)
      else if (latest?.isOwn) this.#carry(step, latest)
    }
    if (this.#steps.length > 0) this.#extra.set(stampNote, stamp + 1)
  }

  #adopt(step: Node, copy: Copy | undefined): void {
    for (const name of namesOf(step))
      this.#found.set(name, Math.max(this.#found.get(name) ?? -1, copy?.notes.get(name) ?? -1))
  }

  #carry(step: Node, { notes, stamp }: Copy): void {
    for (const [name, value] of notes) this.#extra.set(carried + name, value)
    this.#extra.set(`${carried}${step.name} stamp`, stamp ?? -1)
  }

  /** Returns the notes with which the task starts. `own` has those that belong to no step. */
  over(own: Notes): Notes {
    return { get: name => this.#found.get(name) ?? own.get(name) }
  }

  /** Returns what the task must commit besides its `notes`. */
  besides(notes: ReadonlyMap<string, number>): [string, number][] {
    const unset = this.#steps.filter(step => namesOf(step).every(name => (notes.get(name) ?? -1) < 0))
    // A window that now emits updates must still know its final results, in case it emits on close again.
    const unused = [...this.#found].filter(
      ([name, value]) => name.endsWith(' closed') && value >= 0 && !notes.has(name),
    )
    return [...this.#extra, ...unused, ...unset.map((step): [string, number] => [unsetNote(step), 0])]
  }

  /**
   * Whether a step reads a topic. Its offset gets the notes too, in case the task's other topics are deleted. Of the
   * topics that match a pattern, the first and the last count, because any one of them may be deleted.
   */
  isMainInput(topic: string): boolean {
    const sourceOf = (node: Node): Node => (node.source === null ? sourceOf(node.inputs[0]!) : node)
    return this.#steps.some(step => {
      const { topics, pattern } = sourceOf(step).source!
      return topics[0] === topic || (pattern !== undefined && topics.at(-1) === topic)
    })
  }
}

function namesOf({ name, operator: { stores = [] } }: Node): string[] {
  const own = ['time', 'closed', 'clock', 'floor', 'gone'].map(kind => `${name} ${kind}`)
  return [...own, ...stores.map(store => `${store.name} time`)]
}

/** Says that a step has run, but has no time yet, so that older notes do not take its place. */
function unsetNote({ name }: Node): string {
  return `${name} unset`
}

function copiesOf(step: Node, all: Notes, isOwn: boolean): Copy[] {
  return ['', carried].flatMap(prefix => {
    const notes = new Map<string, number>()
    for (const name of [...namesOf(step), unsetNote(step)]) {
      const value = all.get(prefix + name)
      if (value !== undefined) notes.set(name, value)
    }
    const stamp = all.get(prefix === '' ? stampNote : `${carried}${step.name} stamp`)
    return notes.size === 0 ? [] : [{ notes, stamp, isOwn }]
  })
}

function isLater(a: Copy, b: Copy): boolean {
  if (a.stamp !== undefined && b.stamp !== undefined) return a.stamp > b.stamp
  // Notes without a stamp can be new only in the task's own offsets.
  const isOutdated = (copy: Copy, other: Copy) =>
    !copy.isOwn && copy.stamp === undefined && other.stamp !== undefined
  if (isOutdated(a, b) || isOutdated(b, a)) return isOutdated(b, a)
  return Math.max(...a.notes.values()) > Math.max(...b.notes.values())
}
