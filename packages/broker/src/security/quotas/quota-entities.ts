import { defaultEntity, sanitized } from '../../metadata/zookeeper-layout.ts'

/** All quotas, and the entities that can have them. `isWhole`: Kafka stores the value as an integer. */
export const quotaKeys = {
  producer_byte_rate: { of: 'clients', isWhole: true },
  consumer_byte_rate: { of: 'clients', isWhole: true },
  request_percentage: { of: 'clients', isWhole: false },
  controller_mutation_rate: { of: 'clients', isWhole: false },
  connection_creation_rate: { of: 'ips', isWhole: true },
} as const
export type QuotaKey = keyof typeof quotaKeys

/** The parts of an entity, as requests name them. Null stands for the default entity. */
export type QuotaEntity = ReadonlyMap<string, string | null>

const folders: Readonly<Record<string, string>> = { user: 'users', 'client-id': 'clients', ip: 'ips' }

/**
 * The path of an entity below `/config`, such as `users/anna/clients/app`; null if there can be no such
 * entity.
 */
export function entityPath(entity: QuotaEntity): string | null {
  const types = ['user', 'client-id', 'ip'].filter(type => entity.has(type))
  const isPossible = types.length === entity.size && (types.length === 1 || !entity.has('ip'))
  if (types.length === 0 || !isPossible) return null
  return types.map(type => `${folders[type]}/${nameIn(entity.get(type)!)}`).join('/')
}

function nameIn(name: string | null): string {
  return name === null ? defaultEntity : sanitized(name)
}

/** Reads a path below `/config`. Returns null if it is not a quota entity. */
export function readEntity(path: string): QuotaEntity | null {
  const parts = path.split('/')
  const entity = new Map<string, string | null>()
  for (let at = 0; at < parts.length; at += 2) {
    const type = Object.keys(folders).find(candidate => folders[candidate] === parts[at])
    if (type === undefined) return null
    entity.set(type, parts[at + 1] === defaultEntity ? null : decodeURIComponent(parts[at + 1] ?? ''))
  }
  return entity
}

/** The quotas in a configuration, which can hold credentials, too. */
export function quotasIn(texts: ReadonlyMap<string, string>): { key: QuotaKey; value: number }[] {
  return (Object.keys(quotaKeys) as QuotaKey[]).flatMap(key => {
    const value = Number(texts.get(key) ?? Number.NaN)
    return Number.isNaN(value) ? [] : [{ key, value }]
  })
}

/**
 * Returns the entities whose quotas can limit a client, in order of precedence. The first entity that has a
 * quota applies. Clients with the same `shared` key share one limit. For example, all connections of a user
 * share a quota that is set for the user alone.
 */
export function candidates(user: string, clientId: string): { path: string; shared: string }[] {
  const [u, c] = [sanitized(user), sanitized(clientId)]
  const both = `${u}/${c}`
  return [
    { path: `users/${u}/clients/${c}`, shared: both },
    { path: `users/${u}/clients/${defaultEntity}`, shared: both },
    { path: `users/${u}`, shared: `${u}/` },
    { path: `users/${defaultEntity}/clients/${c}`, shared: both },
    { path: `users/${defaultEntity}/clients/${defaultEntity}`, shared: both },
    { path: `users/${defaultEntity}`, shared: `${u}/` },
    { path: `clients/${c}`, shared: `/${c}` },
    { path: `clients/${defaultEntity}`, shared: `/${c}` },
  ]
}
