import type { FetchAnswer, FetchRequest } from './fetch-answer.ts'

/** Answers a request at once, without a connection. */
export type LocalAnswer = (request: FetchRequest) => FetchAnswer

/** All copies of this package share the list. */
const place = Symbol.for('@vivarium/kafka-client local registries')
const shared = globalThis as { [place]?: Map<string, LocalAnswer> }

/**
 * Announces a schema registry inside this process, such as that of a test cluster. Formats wait for their
 * schemas, and a thread that waits cannot serve them over HTTP. Returns a function that takes it back.
 */
export function announceRegistry(url: string, answer: LocalAnswer): () => void {
  shared[place] ??= new Map()
  const { origin } = new URL(url)
  shared[place].set(origin, answer)
  return () => shared[place]?.delete(origin)
}

export function localRegistry(url: string): LocalAnswer | undefined {
  return shared[place]?.get(new URL(url).origin)
}
