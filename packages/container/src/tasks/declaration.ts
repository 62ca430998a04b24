// The topics, users, ACLs and quotas that the values of a release declare.
import { gunzipSync, gzipSync } from 'node:zlib'
import type { Acl, QuotaEntity } from '@vivarium/kafka-client'
import { z } from 'zod'
import { EnvironmentError } from '../environment.ts'

const topicSchema = z.strictObject({
  name: z.string(),
  partitions: z.int().min(1).optional(),
  replicationFactor: z.int().min(1).optional(),
  config: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]).transform(String)).default({}),
})

const aclSchema = z
  .strictObject({
    principal: z.string(),
    operations: z.array(z.string()).min(1),
    topic: z.string().optional(),
    group: z.string().optional(),
    transactionalId: z.string().optional(),
    cluster: z.literal(true).optional(),
    patternType: z.enum(['literal', 'prefixed']).default('literal'),
    permission: z.enum(['allow', 'deny']).default('allow'),
    host: z.string().default('*'),
  })
  .refine(
    acl => [acl.topic, acl.group, acl.transactionalId, acl.cluster].some(name => name !== undefined),
    'An ACL needs a topic, group, transactionalId or cluster',
  )

const quotaSchema = z.strictObject({
  user: z.string().optional(),
  clientId: z.string().optional(),
  ip: z.string().optional(),
  limits: z
    .record(z.string(), z.number())
    .refine(limits => Object.keys(limits).length > 0, 'A quota needs a limit'),
})

const schema = z.strictObject({
  topics: z.array(topicSchema).default([]),
  users: z.array(z.strictObject({ name: z.string(), passwordVariable: z.string() })).default([]),
  acls: z.array(aclSchema).default([]),
  quotas: z.array(quotaSchema).default([]),
})

export type Declaration = z.infer<typeof schema>
export type DeclaredTopic = z.infer<typeof topicSchema>

/** A part of a declaration that can be removed on its own. Topics are not items, because they always stay. */
export type Item =
  | { readonly kind: 'user'; readonly name: string }
  | { readonly kind: 'acl'; readonly acl: Acl }
  | { readonly kind: 'quota'; readonly entity: QuotaEntity; readonly key: string; readonly value: number }
  | { readonly kind: 'setting'; readonly topic: string; readonly key: string; readonly value: string }

export function parseDeclaration(source: string, read: () => string): Declaration {
  try {
    return schema.parse(JSON.parse(read()))
  } catch (error) {
    const problem = error instanceof z.ZodError ? z.prettifyError(error) : (error as Error).message
    throw new EnvironmentError(
      `${source} is invalid: ${problem}. Fix: write it as in {"topics": [{"name": "orders"}]}`,
    )
  }
}

export function itemsOf({ users, acls, quotas, topics }: Declaration): Item[] {
  return [
    ...users.map(({ name }): Item => ({ kind: 'user', name })),
    ...acls.flatMap(bindingsOf).map((acl): Item => ({ kind: 'acl', acl })),
    ...quotas.flatMap(quota =>
      Object.entries(quota.limits).map(
        ([key, value]): Item => ({ kind: 'quota', entity: entityOf(quota), key, value }),
      ),
    ),
    ...topics.flatMap(({ name, config }) =>
      Object.entries(config).map(([key, value]): Item => ({ kind: 'setting', topic: name, key, value })),
    ),
  ]
}

/** Compresses items for a ConfigMap. As plain JSON, 5,000 ACLs would fill its 1 MiB. */
export function packItems(items: readonly Item[]): string {
  return gzipSync(JSON.stringify(items)).toString('base64')
}

export function unpackItems(packed: string | undefined): Item[] {
  return packed === undefined ? [] : JSON.parse(gunzipSync(Buffer.from(packed, 'base64')).toString())
}

/** Names an item without its value, so the title also identifies the item across revisions. */
export function titleOf(item: Item): string {
  switch (item.kind) {
    case 'user':
      return `the user ${item.name}`
    case 'acl': {
      const { permissionType, operation, principal, host, patternType, resourceType, resourceName } = item.acl
      return `the ACL ${permissionType} ${operation} on ${resourceType}:${patternType}:${resourceName} for ${principal} from ${host}`
    }
    case 'quota': {
      const names = Object.entries(item.entity).map(([type, name]) => `${type}=${name ?? '<default>'}`)
      return `the quota ${item.key} of ${names.join(', ')}`
    }
    case 'setting':
      return `the setting ${item.key} of the topic ${item.topic}`
  }
}

export function bindingsOf(declared: z.infer<typeof aclSchema>): Acl[] {
  const { principal, host, operations, patternType, permission } = declared
  const resources = [
    ['TOPIC', declared.topic],
    ['GROUP', declared.group],
    ['TRANSACTIONAL_ID', declared.transactionalId],
    ['CLUSTER', declared.cluster && 'kafka-cluster'],
  ] as const
  return resources.flatMap(([resourceType, resourceName]) => {
    if (resourceName === undefined) return []
    return operations.map(
      (operation): Acl => ({
        resourceType,
        resourceName,
        patternType: patternType === 'prefixed' && resourceType !== 'CLUSTER' ? 'PREFIXED' : 'LITERAL',
        principal,
        host,
        operation: operation.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase() as Acl['operation'],
        permissionType: permission === 'deny' ? 'DENY' : 'ALLOW',
      }),
    )
  })
}

function entityOf({ user, clientId, ip }: z.infer<typeof quotaSchema>): QuotaEntity {
  const names = Object.entries({ user, 'client-id': clientId, ip }).filter(([, name]) => name !== undefined)
  return Object.fromEntries(names.map(([type, name]) => [type, name === '<default>' ? null : name]))
}
