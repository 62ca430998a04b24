import type { ZooKeeper } from '../zookeeper.ts'

/** Runs async functions ("steps") one at a time, in the order in which they were passed to `take`. */
export class Turns {
  #last: Promise<unknown> = Promise.resolve()
  #unfinished = 0

  /** Whether no step is running or waiting. */
  get isIdle(): boolean {
    return this.#unfinished === 0
  }

  /** Runs a step once all earlier steps have ended, whether or not they have failed. */
  take<T>(step: () => Promise<T>): Promise<T> {
    this.#unfinished++
    const result = this.#last.then(step).finally(() => this.#unfinished--)
    // A failed step must not block later steps. The caller still receives the error through `result`.
    this.#last = result.catch(() => {})
    return result
  }
}

const turnsOfClients = new WeakMap<ZooKeeper, Map<string, Turns>>()

/**
 * Serializes one client's read-modify-write steps on a znode. If n steps ran concurrently, only one step per
 * round would pass its version check, and all steps together would need about n² / 2 attempts.
 */
export async function inTurnFor<T>(zk: ZooKeeper, path: string, step: () => Promise<T>): Promise<T> {
  const byPath = turnsOfClients.get(zk) ?? new Map<string, Turns>()
  turnsOfClients.set(zk, byPath)
  const turns = byPath.get(path) ?? new Turns()
  byPath.set(path, turns)
  try {
    return await turns.take(step)
  } finally {
    if (turns.isIdle && byPath.get(path) === turns) byPath.delete(path)
  }
}
