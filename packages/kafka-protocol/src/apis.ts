import * as backupExtensions from './backup-extensions.ts'
import * as brokerExtensions from './broker-extensions.ts'
import * as extensions from './extensions.ts'
import * as messages from './messages/index.ts'
import * as mirrorExtensions from './mirror-extensions.ts'
import * as queueExtensions from './queue-extensions.ts'
import type { Api } from './schema.ts'

/** All requests of Apache Kafka by API key. */
export const apis: ReadonlyMap<number, Api> = new Map(
  Object.values(messages)
    .filter(message => 'key' in message)
    .sort((a, b) => a.key - b.key)
    .map(api => [api.key, api]),
)

const ownApis: readonly Api[] = Object.values({
  ...extensions,
  ...brokerExtensions,
  ...backupExtensions,
  ...mirrorExtensions,
  ...queueExtensions,
})

/** Also finds the requests that only Vivarium's brokers serve. */
export function apiByKey(key: number): Api | null {
  return apis.get(key) ?? ownApis.find(api => api.key === key) ?? null
}
