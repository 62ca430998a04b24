import { getOrInsert } from '@vivarium/platform/internal/base'
import {
  encode,
  eventType,
  opCode,
  parentOf,
  setWatches,
  setWatches2,
  type WatcherEvent,
} from '@vivarium/zookeeper-protocol'

/** A change of a watched znode. */
export type NodeEvent = 'NodeCreated' | 'NodeDeleted' | 'NodeDataChanged' | 'NodeChildrenChanged'

/** The watch itself has been removed by this client. */
export type RemovedEvent = 'DataWatchRemoved' | 'ChildWatchRemoved' | 'PersistentWatchRemoved'

export interface WatchEvent {
  type: NodeEvent | RemovedEvent
  path: string
  /**
   * The zxid of the transaction that caused the event. −1n if the change happened while the client was
   * disconnected, or if the event reports a removed watch.
   */
  zxid: bigint
}

export type WatchListener = (event: WatchEvent) => void

/** `data`, `exist` and `child` watches fire once. The others stay until they are removed. */
export type WatchKind = 'data' | 'exist' | 'child' | 'persistent' | 'persistentRecursive'

const kinds: readonly WatchKind[] = ['data', 'exist', 'child', 'persistent', 'persistentRecursive']

const eventNames: Readonly<Record<number, NodeEvent>> = {
  [eventType.NodeCreated]: 'NodeCreated',
  [eventType.NodeDeleted]: 'NodeDeleted',
  [eventType.NodeDataChanged]: 'NodeDataChanged',
  [eventType.NodeChildrenChanged]: 'NodeChildrenChanged',
}

/** Returns the name of an event's type; null if the event is not about a znode. */
export function eventName(type: WatcherEvent['type']): NodeEvent | null {
  return eventNames[type] ?? null
}

/** The kinds of watches that each event fires and removes. */
const firedOnce: Record<NodeEvent, readonly WatchKind[]> = {
  NodeCreated: ['data', 'exist'],
  NodeDataChanged: ['data', 'exist'],
  NodeDeleted: ['data', 'exist', 'child'],
  NodeChildrenChanged: ['child'],
}

const removedEvents: Record<WatchKind, RemovedEvent> = {
  data: 'DataWatchRemoved',
  exist: 'DataWatchRemoved',
  child: 'ChildWatchRemoved',
  persistent: 'PersistentWatchRemoved',
  persistentRecursive: 'PersistentWatchRemoved',
}

/** Size at which a setWatches request is split, so that servers do not reject it as too long. */
const maxBatchBytes = 128 * 1024

/** The client's watches and their listeners. Paths do not include the chroot. */
export class WatchRegistry {
  readonly #listeners = byKind(() => new Map<string, Set<WatchListener>>())

  add(kind: WatchKind, path: string, listener: WatchListener): void {
    getOrInsert(this.#listeners[kind], path, () => new Set()).add(listener)
  }

  /**
   * Removes the listener `only` from a path, or all listeners of the path if `only` is null. Returns each
   * removed listener with the type of the removal event that it must receive.
   */
  remove(
    kinds: readonly WatchKind[],
    path: string,
    only: WatchListener | null,
  ): { type: RemovedEvent; listener: WatchListener }[] {
    const removed: { type: RemovedEvent; listener: WatchListener }[] = []
    for (const kind of kinds) {
      const ofPath = this.#listeners[kind].get(path)
      for (const listener of only === null ? [...(ofPath ?? [])] : [only]) {
        if (!ofPath?.delete(listener)) continue
        const type = removedEvents[kind]
        if (!removed.some(removal => removal.type === type && removal.listener === listener))
          removed.push({ type, listener })
      }
      if (ofPath?.size === 0) this.#listeners[kind].delete(path)
    }
    return removed
  }

  /** Whether the path has other listeners. */
  hasOthers(kind: WatchKind, path: string, listener: WatchListener): boolean {
    const ofPath = this.#listeners[kind].get(path)
    return ofPath !== undefined && ofPath.size > (ofPath.has(listener) ? 1 : 0)
  }

  /** Returns the listeners of an event, each once, and removes the watches that fire only once. */
  fire(type: NodeEvent, path: string): Set<WatchListener> {
    const heard = new Set<WatchListener>()
    for (const kind of firedOnce[type]) {
      collect(this.#listeners[kind].get(path), heard)
      this.#listeners[kind].delete(path)
    }
    collect(this.#listeners.persistent.get(path), heard)
    if (type !== 'NodeChildrenChanged' && this.#listeners.persistentRecursive.size > 0) {
      for (let at: string | null = path; at !== null; at = parentOf(at)) {
        collect(this.#listeners.persistentRecursive.get(at), heard)
      }
    }
    return heard
  }

  /**
   * Returns the requests that re-register all watches with a new server. The server then sends events for the
   * changes since `relativeZxid`. Uses setWatches2 only if necessary, because servers before 3.6 do not
   * support it.
   */
  registrations(relativeZxid: bigint, chroot: string): { op: number; body: Buffer }[] {
    const op =
      this.#listeners.persistent.size + this.#listeners.persistentRecursive.size > 0
        ? opCode.setWatches2
        : opCode.setWatches
    const requests: { op: number; body: Buffer }[] = []
    let batch = byKind<string[]>(() => [])
    let batchBytes = 0
    const flush = () => {
      if (batchBytes === 0) return
      const lists = {
        relativeZxid,
        dataWatches: batch.data,
        existWatches: batch.exist,
        childWatches: batch.child,
        persistentWatches: batch.persistent,
        persistentRecursiveWatches: batch.persistentRecursive,
      }
      requests.push({
        op,
        body: op === opCode.setWatches2 ? encode(setWatches2, lists) : encode(setWatches, lists),
      })
      batch = byKind<string[]>(() => [])
      batchBytes = 0
    }
    for (const kind of kinds) {
      for (const path of this.#listeners[kind].keys()) {
        const full = chroot + (chroot !== '' && path === '/' ? '' : path)
        const bytes = 4 + Buffer.byteLength(full)
        if (batchBytes + bytes > maxBatchBytes) flush()
        batch[kind].push(full)
        batchBytes += bytes
      }
    }
    flush()
    return requests
  }
}

function collect(from: Set<WatchListener> | undefined, into: Set<WatchListener>): void {
  if (from !== undefined) for (const listener of from) into.add(listener)
}

function byKind<T>(create: () => T): Record<WatchKind, T> {
  return Object.fromEntries(kinds.map(kind => [kind, create()])) as Record<WatchKind, T>
}
