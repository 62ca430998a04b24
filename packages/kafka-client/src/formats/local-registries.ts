import type { FetchAnswer, FetchRequest } from './fetch-answer.ts'

/** Answers a request at once, without a connection. */
export type LocalAnswer = (request: FetchRequest) => FetchAnswer

/** All copies of this package share the list. */
const place = Symbol.for('@vivarium/kafka-client local registries')
const shared = globalThis as { [place]?: Map<string, LocalAnswer> }

/**
 * Registers a schema registry that runs in this process, such as the registry of a test cluster, so that
 * formats call it directly. HTTP would deadlock: a format blocks the thread while it waits for a schema, so
 * the same thread could not serve the request. Returns a function that removes the registration.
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
