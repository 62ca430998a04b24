import { isIP } from 'node:net'
import { type AlterClientQuotasRequest, alterClientQuotas, errorCode } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import type { Refusal } from '../metadata/topic-creation.ts'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { entityPath, type QuotaKey, quotaKeys } from '../security/quotas/quota-entities.ts'

export const permission: Permission = {
  needs: ['AlterConfigs Cluster'],
  refuse: ({ entries }: AlterClientQuotasRequest, code) => ({
    entries: entries.map(({ entity }) => ({
      entity,
      errorCode: code,
      errorMessage: 'Cluster authorization failed.',
    })),
  }),
}

type Change = AlterClientQuotasRequest['entries'][number]

/**
 * Sets and removes quotas of users, client ids and IP addresses (KIP-546). Any broker accepts this request,
 * and writes to ZooKeeper directly.
 */
export default handler(alterClientQuotas, [0, 1], async ({ entries, validateOnly }, _context, broker) => {
  const results = []
  for (const change of entries) {
    const refusal = await alter(broker, change, validateOnly)
    const { entity } = change
    results.push({
      errorCode: refusal?.code ?? errorCode.NONE,
      errorMessage: refusal?.message ?? null,
      entity,
    })
  }
  return { entries: results }
})

async function alter(
  { configs }: Broker,
  { entity, ops }: Change,
  validateOnly: boolean,
): Promise<Refusal | null> {
  const named = new Map(entity.map(({ entityType, entityName }) => [entityType, entityName]))
  const path = named.size < entity.length ? null : entityPath(named)
  const refuse = (message: string): Refusal => ({ code: errorCode.INVALID_REQUEST, message })
  if (path === null) return refuse('Invalid client quota entity')
  const ip = named.get('ip')
  if (ip !== undefined && ip !== null && isIP(ip) === 0) return refuse(`${ip} is not a valid IP address`)
  const slash = path.indexOf('/')
  const [type, name] = [path.slice(0, slash) as 'users' | 'clients' | 'ips', path.slice(slash + 1)]
  const config = await configs.read(type, name)
  for (const { key, value, remove } of ops) {
    const known = quotaKeys[key as QuotaKey] as (typeof quotaKeys)[QuotaKey] | undefined
    if (known === undefined || (known.of === 'ips') !== named.has('ip'))
      return refuse(`Invalid configuration key ${key}`)
    if (remove) {
      delete config[key]
      continue
    }
    if (!(value > 0)) return refuse(`Quota ${key} must be greater than 0`)
    if (known.isWhole && !Number.isInteger(value))
      return refuse(`Configuration ${key} must be a whole number`)
    config[key] = known.isWhole || !Number.isInteger(value) ? String(value) : value.toFixed(1)
  }
  if (!validateOnly) await configs.write(type, name, config)
  return null
}
