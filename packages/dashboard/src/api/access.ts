import type { Acl, ScramUser } from '@vivarium/kafka-client'
import { z } from 'zod'

export type { Acl } from '@vivarium/kafka-client'

export interface QuotaView {
  /**
   * The quota's entity types and names, such as `user` and `anna`. A null name is the default for that type.
   */
  owner: [type: string, name: string | null][]
  /** Limits under Kafka's names, such as `producer_byte_rate`. */
  limits: Record<string, number>
}

export interface AccessView {
  /**
   * Whether the brokers have an authorizer. Without an authorizer, everything is allowed and there are no
   * ACLs.
   */
  isEnforced: boolean
  /** Principals that may do everything; null if the brokers do not say. */
  superUsers: string[] | null
  /** Whether everybody may use a resource that has no ACL; null if the brokers do not say. */
  allowsUnlisted: boolean | null
  /** Users who log in with a password. */
  users: Pick<ScramUser, 'name' | 'mechanisms'>[]
  acls: Acl[]
  quotas: QuotaView[]
}

const name = z.string().min(1).max(300)
const acl = z.strictObject({
  resourceType: z.enum(['TOPIC', 'GROUP', 'CLUSTER', 'TRANSACTIONAL_ID', 'DELEGATION_TOKEN', 'USER']),
  resourceName: name,
  patternType: z.enum(['LITERAL', 'PREFIXED']),
  principal: z.string().regex(/^[^:]+:./, 'is written like User:anna'),
  host: name.default('*'),
  operation: z.enum([
    ...(['ALL', 'READ', 'WRITE', 'CREATE', 'DELETE', 'ALTER', 'DESCRIBE', 'CLUSTER_ACTION'] as const),
    ...([
      'DESCRIBE_CONFIGS',
      'ALTER_CONFIGS',
      'IDEMPOTENT_WRITE',
      'CREATE_TOKENS',
      'DESCRIBE_TOKENS',
    ] as const),
  ]),
  permissionType: z.enum(['ALLOW', 'DENY']),
})
export const aclList = z.strictObject({ acls: z.array(acl).min(1).max(100) })

/** Says why no client could ever match an ACL. Such an ACL may be deleted, but not created. */
function problemOf({ resourceType, resourceName, principal }: z.output<typeof acl>): string | null {
  if (/:\s|^\s|\s$/.test(principal)) return `the principal "${principal}" has stray white space`
  if (resourceName !== resourceName.trim()) return `the name "${resourceName}" has stray white space`
  if (resourceType !== 'TOPIC' || /^(\*|[\w.-]{1,249})$/.test(resourceName)) return null
  return `no topic can be named "${resourceName}". Give each topic or prefix an ACL of its own`
}
export const newAcls = aclList.superRefine(({ acls }, context) => {
  for (const message of acls.map(problemOf))
    if (message !== null) context.addIssue({ code: 'custom', message })
})

export const newPassword = z.strictObject({
  password: z.string().min(8, 'needs at least 8 characters').max(500),
})

const limit = z.number().min(0).nullable().optional()
export const quotaChange = z.strictObject({
  /**
   * The user, the client id, or both. A name of null selects the default quota, which applies to users or
   * clients that have no quota of their own.
   */
  entity: z
    .strictObject({ user: name.nullable().optional(), 'client-id': name.nullable().optional() })
    .refine(({ user, 'client-id': client }) => user !== undefined || client !== undefined, 'names nobody'),
  /** Bytes/s, and the share of a broker's time in percent; null removes a limit. */
  limits: z.strictObject({ producer_byte_rate: limit, consumer_byte_rate: limit, request_percentage: limit }),
})
export type QuotaChange = z.output<typeof quotaChange>
