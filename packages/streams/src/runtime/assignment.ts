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

/** Maximum number of warm-up replicas at a time, because they slow down other tasks. */
const maxWarmups = 2

/**
 * Assigns tasks evenly and stickily: each stays where it is, or where its state is, if possible. A stateful task moves only
 * to a worker that has caught up with it, if there is one (KIP-441). Pure: the same input gives the same assignment.
 */
export function assignTasks(
  tasks: readonly string[],
  workers: readonly Worker[],
  standbyCount: number,
  isStateful: (task: string) => boolean,
): Map<string, TaskAssignment> {
  const ordered = [...workers].sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
  const result = new Map<string, TaskAssignment>(
    ordered.map(({ memberId }) => [memberId, { active: [], standby: [], warmup: [] }]),
  )
  const load = ({ memberId }: Worker) => result.get(memberId)!.active.length
  const least = Math.floor(tasks.length / ordered.length)
  let extra = tasks.length - least * ordered.length
  const free = new Set(tasks)

  const give = (worker: Worker, task: string) => {
    if (load(worker) === least) extra--
    result.get(worker.memberId)!.active.push(task)
    free.delete(task)
  }
  const hasRoom = (worker: Worker) => load(worker) < least || (load(worker) === least && extra > 0)

  // When a worker must give up tasks, it first gives up those for which others are ready.
  const isReadyElsewhere = (task: string, { processId }: Worker) =>
    ordered.some(other => other.processId !== processId && other.ready.includes(task))
  for (const list of ['owned', 'held'] as const)
    for (const worker of ordered) {
      const rank = (task: string) => Number(list === 'owned' && isReadyElsewhere(task, worker))
      for (const task of worker[list].toSorted((a, b) => rank(a) - rank(b)))
        if (free.has(task) && hasRoom(worker)) give(worker, task)
    }
  for (const task of [...free]) {
    const worker = ordered.filter(hasRoom).reduce((a, b) => (load(b) < load(a) ? b : a))
    give(worker, task)
  }
  const stateful = tasks.filter(isStateful)
  waitForState(stateful, ordered, result)
  for (const task of stateful) addStandbys(task, ordered, result, standbyCount)
  return result
}

/** Leaves tasks with workers that are ready for them, while their future owners warm up. */
function waitForState(
  tasks: readonly string[],
  workers: readonly Worker[],
  result: ReadonlyMap<string, TaskAssignment>,
): void {
  const of = ({ memberId }: Worker) => result.get(memberId)!
  let warmups = 0
  for (const task of tasks) {
    const next = workers.find(worker => of(worker).active.includes(task))!
    const ready = workers.filter(worker => worker.ready.includes(task))
    if (ready.length === 0 || ready.some(({ processId }) => processId === next.processId)) continue
    const owner =
      ready.find(({ owned }) => owned.includes(task)) ??
      ready.reduce((a, b) => (of(b).active.length < of(a).active.length ? b : a))
    of(next).active.splice(of(next).active.indexOf(task), 1)
    of(owner).active.push(task)
    if (warmups++ < maxWarmups) of(next).warmup.push(task)
  }
}

/**
 * Puts standby replicas in other processes: preferably in other racks, then where the state already exists, then where there are the
 * fewest.
 */
function addStandbys(
  task: string,
  workers: readonly Worker[],
  result: ReadonlyMap<string, TaskAssignment>,
  count: number,
): void {
  const of = ({ memberId }: Worker) => result.get(memberId)!
  const holders = workers.filter(
    worker => of(worker).active.includes(task) || of(worker).warmup.includes(task),
  )
  for (let i = 0; i < count; i++) {
    const rank = (worker: Worker) =>
      (isInRackOf(holders, worker) ? 2_000_000 : 0) +
      (worker.held.includes(task) || worker.owned.includes(task) ? 0 : 1_000_000) +
      of(worker).standby.length
    const [best] = workers
      .filter(({ processId }) => holders.every(holder => holder.processId !== processId))
      .sort((a, b) => rank(a) - rank(b))
    if (best === undefined) return
    holders.push(best)
    of(best).standby.push(task)
  }
}

/** Workers without a rack belong to none. */
function isInRackOf(holders: readonly Worker[], { rack = null }: Worker): boolean {
  return rack !== null && holders.some(holder => holder.rack === rack)
}
