import { isDeepStrictEqual } from 'node:util'
import type { Context } from 'hono'
import { streamSSE } from 'hono/streaming'
import type { Snapshot, Update } from '../../api/live.ts'
import { withVisibleErrors } from '../users/connector-errors.ts'
import { visitOf } from '../users/permissions.ts'
import { visibleUpdate } from '../users/visible-names.ts'
import { summarize } from './summarize.ts'

/** The maximum number of pages that listen at the same time. Each page holds a connection. */
const maxListeners = 200
/**
 * The maximum number of updates queued for a slow page. Beyond that, the page gets a new snapshot instead.
 */
const maxWaiting = 20

/** Sends updates to every page that listens. */
export class Broadcast {
  readonly #snapshot: () => Omit<Snapshot, 'me'>
  readonly #listeners = new Set<(update: Update) => void>()

  constructor(snapshot: () => Omit<Snapshot, 'me'>) {
    this.#snapshot = snapshot
  }

  get hasListeners(): boolean {
    return this.#listeners.size > 0
  }

  send(update: Update): void {
    for (const listener of this.#listeners) listener(update)
  }

  /** GET /api/live: a snapshot, then updates for as long as the page is open. `brief=true` shortens both. */
  serve(c: Context): Response {
    if (this.#listeners.size >= maxListeners)
      return c.json({ error: `${maxListeners} pages are open already; close one.` }, 503)
    const { user, canLogOut, masks, conditions } = visitOf(c)
    // After any change of its user, the page reconnects and gets a new snapshot.
    conditions.push(
      next => isDeepStrictEqual(next.user, user) && (next.masks.length === 0) === (masks.length === 0),
    )
    const me = {
      name: user.name,
      role: user.role,
      canLogOut,
      topics: user.topics,
      groups: user.groups,
    }
    const isBrief = c.req.query('brief') === 'true'
    const shown = (update: Update) => {
      const visible = visibleUpdate(user, update, this.#snapshot)
      return withVisibleErrors(isBrief ? summarize(visible) : visible, masks)
    }
    const first = () => {
      const snapshot = this.#snapshot()
      return { ...shown(isBrief ? { ...snapshot, samples: [], throughput: [] } : snapshot), me }
    }
    return streamSSE(c, async stream => {
      let waiting: Update[] = []
      let isBehind = true
      let wake = () => {}
      const listener = (update: Update) => {
        if (waiting.length >= maxWaiting) isBehind = true
        else waiting.push(update)
        wake()
      }
      this.#listeners.add(listener)
      const stop = () => {
        this.#listeners.delete(listener)
        wake()
      }
      stream.onAbort(stop)
      while (!stream.aborted && !stream.closed) {
        if (isBehind) {
          isBehind = false
          waiting = []
          await stream.writeSSE({ event: 'snapshot', data: JSON.stringify(first()) })
        }
        const updates = waiting
        waiting = []
        for (const update of updates)
          await stream.writeSSE({ event: 'update', data: JSON.stringify(shown(update)) })
        if (waiting.length > 0 || isBehind) continue
        await new Promise<void>(resolve => {
          wake = resolve
        })
      }
      stop()
    })
  }
}
