import { type Signal, signal } from '@preact/signals'
import { hc } from 'hono/client'
import { useEffect, useState } from 'preact/hooks'
import { groupSegment } from '../api/group-path.ts'
import type { Api } from '../server/api.ts'
import { resolve } from './base-path.ts'

/** Aborts the changes that the running action of a dialog has requested. */
let cancellation: AbortSignal | null = null

/** The server's API, with its types. */
export const api = withEncodedParams(hc<Api>(resolve('/api'), { fetch: send }))

function send(url: RequestInfo | URL, init: RequestInit = {}): Promise<Response> {
  return fetch(url, init.method === 'GET' ? init : { ...init, signal: cancellation })
}

/**
 * Runs an action whose changes `signal` aborts. A browser queues requests while its connections are busy, and would
 * otherwise send a change long after the user has cancelled it.
 */
export async function cancellable<T>(signal: AbortSignal, action: () => Promise<T>): Promise<T> {
  cancellation = signal
  try {
    return await action()
  } finally {
    if (cancellation === signal) cancellation = null
  }
}

/**
 * Wraps Hono's client to percent-encode path parameters, because the name of a group, subject or user may
 * contain `/`, `#` or `%`.
 */
function withEncodedParams<T extends object>(client: T): T {
  return new Proxy(client, {
    get: (target, name) => {
      const part = Reflect.get(target, name)
      return typeof part === 'function' ? withEncodedParams(part) : part
    },
    apply: (target, _self, [request, ...rest]) => {
      const param = Object.entries<string>(request?.param ?? {}).map(([name, text]) => [
        name,
        encodeURIComponent(name === 'id' ? groupSegment(text) : text),
      ])
      return (target as CallableFunction)({ ...request, param: Object.fromEntries(param) }, ...rest)
    },
  })
}

type Answer<T> = { ok: boolean; status: number; json(): Promise<T> }

/** An error response of the server. */
export class Refused extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** A request got no response, so it may or may not have been carried out. */
class Unanswered extends Error {}

/** Describes why a change has failed, and says so if it may have been carried out all the same. */
export function failureOf(error: Error): string {
  const doubt =
    error instanceof Unanswered ? ' The outcome is unknown, so check it before you try again.' : ''
  return error.message + doubt
}

/** Opens the login page when the session has ended. */
export function askForLogin({ status }: { status: number }): void {
  if (status === 401) location.reload()
}

/** Returns the content of a response. Throws the server's reason if it refuses. */
export async function ask<T>(answer: Promise<Answer<T>>): Promise<T> {
  const response = await answer.catch(() => {
    throw new Unanswered('The dashboard does not answer.')
  })
  askForLogin(response)
  if (!response.ok) throw await refusalOf(response)
  return response.json()
}

/**
 * Builds an error from a failed response. Falls back to the status code if the body is not the dashboard's
 * JSON, as with a proxy's error page.
 */
export async function refusalOf(response: Answer<unknown>): Promise<Error> {
  const content = (await response.json().catch(() => null)) as { error?: string } | null
  if (content?.error !== undefined) return new Refused(response.status, content.error)
  const message = `The dashboard or its proxy answered with status ${response.status}.`
  // A proxy that has given up does not know what has become of the request.
  return response.status >= 500 ? new Unanswered(message) : new Refused(response.status, message)
}

/** Incremented after every change made on this page, which reloads the data at once. */
export const changes: Signal<number> = signal(0)

export function changed(): void {
  changes.value++
}

export interface Asked<T> {
  /** null until the first response. */
  value: T | null
  error: string | null
  /** Set if the server says that the thing does not exist. */
  isMissing?: boolean | undefined
}

/**
 * Loads data from the server, and reloads it every `everyMs` while the page is visible. `key` identifies the
 * request: a new key discards the old data.
 */
export function useAnswer<T>(key: string, load: () => Promise<T>, everyMs = 0): Asked<T> {
  return useSearch(key, '', load, everyMs)
}

/**
 * Like `useAnswer`, for a list that the user filters by typing. The results for the previous `text` stay
 * visible until the new results arrive; `isPending` is true meanwhile. The signal aborts when they are no longer needed.
 */
export function useSearch<T>(
  key: string,
  text: string,
  load: (signal: AbortSignal) => Promise<T>,
  everyMs = 0,
): Asked<T> & { isPending: boolean } {
  const [state, setState] = useState<(Asked<T> & { key: string; text: string }) | null>(null)
  const change = changes.value
  useEffect(
    () =>
      repeat(everyMs, async signal => {
        try {
          const value = await load(signal)
          if (!signal.aborted) setState({ key, text, value, error: null })
        } catch (error) {
          const isMissing = error instanceof Refused && error.status === 404
          if (!signal.aborted)
            setState(old => ({
              key,
              text,
              value: old?.key === key && old.text === text && !isMissing ? old.value : null,
              isMissing,
              error: (error as Error).message,
            }))
        }
      }),
    [key, text, everyMs, change],
  )
  if (state?.key !== key) return { value: null, error: null, isPending: true }
  return {
    value: state.value,
    error: state.error,
    isMissing: state.isMissing,
    isPending: state.text !== text,
  }
}

/**
 * Runs `step` now, and again `everyMs` after each run has finished, so that requests to a slow server do not
 * pile up. Repeats are skipped while the page is hidden. If `everyMs` is 0, `step` runs once. The returned
 * function stops the loop and aborts the signal passed to `step`.
 */
export function repeat(everyMs: number, step: (signal: AbortSignal) => Promise<void>): () => void {
  const stopping = new AbortController()
  let timer = 0
  const run = async () => {
    if (!document.hidden || timer === 0) await step(stopping.signal)
    if (!stopping.signal.aborted && everyMs > 0) timer = window.setTimeout(run, everyMs)
  }
  void run()
  return () => {
    stopping.abort()
    clearTimeout(timer)
  }
}
