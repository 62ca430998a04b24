/** A member of the application's group, as the group leader sees it. */
export interface Worker {
  readonly memberId: string
  /** Members of one process share a folder, where a standby replica would be useless. */
  readonly processId: string
  readonly rack?: string | null
  /** Tasks that it processed before. */
  readonly owned: readonly string[]
  /** Tasks whose state is in its folder, complete or in part. */
  readonly held: readonly string[]
  /** Tasks whose local state is caught up, or nearly, so that it could process them immediately. */
  readonly ready: readonly string[]
}

export interface TaskAssignment {
  readonly active: string[]
  readonly standby: string[]
  /** Warm-up replicas: their tasks move here once they have caught up. */
  readonly warmup: string[]
}

type Assignee = Worker & TaskAssignment

/** Maximum number of warm-up replicas at a time, because they slow down other tasks. */
const maxWarmups = 2

/**
 * Assigns tasks evenly and stickily: if possible, a task stays on its current worker, or goes to a worker
 * that has the task's state. If any worker has caught up with a stateful task's changelogs, the task is
 * assigned only to such a worker (KIP-441). Pure: the same input gives the same assignment.
 */
export function assignTasks(
  tasks: readonly string[],
  workers: readonly Worker[],
  standbyCount: number,
  isStateful: (task: string) => boolean,
): Map<string, TaskAssignment> {
  const ordered = workers
    .toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1))
    .map((worker): Assignee => ({ ...worker, active: [], standby: [], warmup: [] }))
  const least = Math.floor(tasks.length / ordered.length)
  let extra = tasks.length - least * ordered.length
  const free = new Set(tasks)

  const give = (worker: Assignee, task: string) => {
    if (worker.active.length === least) extra--
    worker.active.push(task)
    free.delete(task)
  }
  const hasRoom = (worker: Assignee) =>
    worker.active.length < least || (worker.active.length === least && extra > 0)

  // If a worker has too many tasks, prefer to move the tasks for which another worker has up-to-date state.
  const isReadyElsewhere = (task: string, { processId }: Worker) =>
    ordered.some(other => other.processId !== processId && other.ready.includes(task))
  for (const list of ['owned', 'held'] as const)
    for (const worker of ordered) {
      const rank = (task: string) => Number(list === 'owned' && isReadyElsewhere(task, worker))
      for (const task of worker[list].toSorted((a, b) => rank(a) - rank(b)))
        if (free.has(task) && hasRoom(worker)) give(worker, task)
    }
  for (const task of [...free]) {
    const worker = ordered.filter(hasRoom).reduce((a, b) => (b.active.length < a.active.length ? b : a))
    give(worker, task)
  }
  const stateful = tasks.filter(isStateful)
  waitForState(stateful, ordered)
  for (const task of stateful) addStandbys(task, ordered, standbyCount)
  return new Map(
    ordered.map(({ memberId, active, standby, warmup }) => [memberId, { active, standby, warmup }]),
  )
}

/**
 * Postpones the move of a task whose new owner does not have up-to-date state yet. The task runs on a worker
 * that has the state, while the new owner restores a warm-up replica.
 */
function waitForState(tasks: readonly string[], workers: readonly Assignee[]): void {
  let warmups = 0
  for (const task of tasks) {
    const next = workers.find(worker => worker.active.includes(task))!
    const ready = workers.filter(worker => worker.ready.includes(task))
    if (ready.length === 0 || ready.some(({ processId }) => processId === next.processId)) continue
    const owner =
      ready.find(({ owned }) => owned.includes(task)) ??
      ready.reduce((a, b) => (b.active.length < a.active.length ? b : a))
    next.active.splice(next.active.indexOf(task), 1)
    owner.active.push(task)
    if (warmups++ < maxWarmups) next.warmup.push(task)
  }
}

/**
 * Assigns a task's standby replicas, each to a process that has no copy of the task yet. Prefers workers in
 * other racks, then workers that already have the task's state, then workers with the fewest standbys.
 */
function addStandbys(task: string, workers: readonly Assignee[], count: number): void {
  const holders = workers.filter(worker => worker.active.includes(task) || worker.warmup.includes(task))
  for (let i = 0; i < count; i++) {
    const rank = (worker: Assignee) =>
      (isInRackOf(holders, worker) ? 2_000_000 : 0) +
      (worker.held.includes(task) || worker.owned.includes(task) ? 0 : 1_000_000) +
      worker.standby.length
    const [best] = workers
      .filter(({ processId }) => holders.every(holder => holder.processId !== processId))
      .sort((a, b) => rank(a) - rank(b))
    if (best === undefined) return
    holders.push(best)
    best.standby.push(task)
  }
}

/** Workers without a rack belong to none. */
function isInRackOf(holders: readonly Worker[], { rack = null }: Worker): boolean {
  return rack !== null && holders.some(holder => holder.rack === rack)
}
