import { alterClientQuotas, describeClientQuotas } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import { check, KafkaError } from '../common/errors.ts'

/**
 * The clients to which a quota applies. A null name selects the default quota, which applies to all clients
 * without a quota of their own.
 */
export type QuotaEntity = { readonly [type in 'user' | 'client-id' | 'ip']?: string | null }

export interface Quota {
  entity: QuotaEntity
  /** Limits under Kafka's names, such as `producer_byte_rate`. */
  limits: Record<string, number>
}

const match = { exact: 0, default: 1 } as const

/** Lists the quotas whose entity matches all the given names. */
export async function listQuotas(cluster: Cluster, entity: QuotaEntity = {}): Promise<Quota[]> {
  const components = Object.entries(entity).map(([entityType, name]) => ({
    entityType,
    matchType: name === null ? match.default : match.exact,
    match: name,
  }))
  const answer = await cluster.any(describeClientQuotas, { components, strict: false })
  check(answer.errorCode, 'listing quotas', answer.errorMessage)
  return (answer.entries ?? []).map(({ entity: parts, values }) => ({
    entity: Object.fromEntries(parts.map(({ entityType, entityName }) => [entityType, entityName])),
    limits: Object.fromEntries(values.map(({ key, value }) => [key, value])),
  }))
}

/** Sets limits. The value null removes one. */
export async function alterQuotas(
  cluster: Cluster,
  entity: QuotaEntity,
  limits: Readonly<Record<string, number | null>>,
): Promise<void> {
  // The request would turn an undefined name into the default entity, and an undefined limit into 0.
  const unset = [...Object.entries(entity), ...Object.entries(limits)].find(
    ([, value]) => value === undefined,
  )
  if (unset !== undefined)
    throw new KafkaError(`the quota's ${unset[0]} is undefined; give it a value or null, or omit it`)
  const parts = Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }))
  const ops = Object.entries(limits).map(([key, value]) => ({
    key,
    value: value ?? 0,
    remove: value === null,
  }))
  const { entries } = await cluster.controller(
    alterClientQuotas,
    { entries: [{ entity: parts, ops }], validateOnly: false },
    answer => answer.entries.map(({ errorCode: code }) => code),
  )
  for (const { errorCode: code, errorMessage } of entries) check(code, 'changing quotas', errorMessage)
}
