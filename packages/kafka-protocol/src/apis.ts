import * as extensions from './extensions.ts'
import * as messages from './messages/index.ts'
import type { Api } from './schema.ts'

/** All requests of Apache Kafka by API key. */
export const apis: ReadonlyMap<number, Api> = new Map(
  Object.values(messages)
    .filter(message => 'key' in message)
    .sort((a, b) => a.key - b.key)
    .map(api => [api.key, api]),
)

/** Also finds the requests that only Vivarium's brokers serve. */
export function apiByKey(key: number): Api | null {
  return apis.get(key) ?? Object.values(extensions).find(api => api.key === key) ?? null
}
