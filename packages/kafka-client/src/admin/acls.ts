import {
  createAcls as createAclsApi,
  deleteAcls as deleteAclsApi,
  describeAcls,
} from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import { describe } from '../common/checks.ts'
import { check, KafkaError } from '../common/errors.ts'

/** Kafka's names and numbers. */
const words = {
  resourceType: { ANY: 1, TOPIC: 2, GROUP: 3, CLUSTER: 4, TRANSACTIONAL_ID: 5, DELEGATION_TOKEN: 6, USER: 7 },
  patternType: { ANY: 1, MATCH: 2, LITERAL: 3, PREFIXED: 4 },
  operation: {
    ANY: 1,
    ALL: 2,
    READ: 3,
    WRITE: 4,
    CREATE: 5,
    DELETE: 6,
    ALTER: 7,
    DESCRIBE: 8,
    CLUSTER_ACTION: 9,
    DESCRIBE_CONFIGS: 10,
    ALTER_CONFIGS: 11,
    IDEMPOTENT_WRITE: 12,
    CREATE_TOKENS: 13,
    DESCRIBE_TOKENS: 14,
  },
  permissionType: { ANY: 1, DENY: 2, ALLOW: 3 },
} as const
type Kind = keyof typeof words
type Word<K extends Kind> = Exclude<keyof (typeof words)[K], 'ANY' | 'MATCH'>

/** Allows or denies an operation to a principal. */
export interface Acl {
  resourceType: Word<'resourceType'>
  /** `*` means all, and `kafka-cluster` the cluster. */
  resourceName: string
  /** PREFIXED: for all resources whose name begins with `resourceName`. */
  patternType: Word<'patternType'>
  /** Name of the principal, such as `User:anna`. */
  principal: string
  /** An address, or `*`. */
  host: string
  operation: Word<'operation'>
  permissionType: Word<'permissionType'>
}

/** Matches ACLs that have all the given values. MATCH finds all that apply to a resource of this name. */
export type AclFilter = Partial<Omit<Acl, 'patternType'>> & { patternType?: Acl['patternType'] | 'MATCH' }

export async function createAcls(cluster: Cluster, acls: readonly Acl[]): Promise<void> {
  const creations = acls.map(acl => ({
    resourceType: numberOf('resourceType', acl.resourceType),
    resourceName: acl.resourceName,
    resourcePatternType: numberOf('patternType', acl.patternType),
    principal: acl.principal,
    host: acl.host,
    operation: numberOf('operation', acl.operation),
    permissionType: numberOf('permissionType', acl.permissionType),
  }))
  const { results } = await cluster.controller(createAclsApi, { creations }, answer =>
    answer.results.map(({ errorCode: code }) => code),
  )
  for (const [i, { errorCode: code, errorMessage }] of results.entries())
    check(code, `an ACL for ${acls[i]?.principal}`, errorMessage)
}

export async function listAcls(cluster: Cluster, filter: AclFilter = {}): Promise<Acl[]> {
  const answer = await cluster.any(describeAcls, requestOf(filter))
  check(answer.errorCode, 'listing ACLs', answer.errorMessage)
  return answer.resources.flatMap(({ acls, ...resource }) => acls.map(acl => aclOf({ ...resource, ...acl })))
}

/** Deletes all ACLs that match, and returns them. */
export async function deleteAcls(cluster: Cluster, filter: AclFilter): Promise<Acl[]> {
  checkFilter(filter)
  const { filterResults } = await cluster.controller(
    deleteAclsApi,
    { filters: [requestOf(filter)] },
    answer => answer.filterResults.map(({ errorCode: code }) => code),
  )
  const { errorCode: code, errorMessage, matchingAcls } = filterResults[0]!
  check(code, 'deleting ACLs', errorMessage)
  for (const acl of matchingAcls)
    check(acl.errorCode, `deleting an ACL of ${acl.principal}`, acl.errorMessage)
  return matchingAcls.map(aclOf)
}

const filterFields = [...Object.keys(words), 'resourceName', 'principal', 'host'] as (keyof AclFilter)[]

/** An omitted field matches any value, so a malformed filter would delete more ACLs than its author meant to. */
function checkFilter(filter: AclFilter): void {
  if (Object.prototype.toString.call(filter) !== '[object Object]')
    throw new KafkaError(
      `deleteAcls takes one filter such as { principal: 'User:anna' }, not ${describe(filter)}; call it once for each filter`,
    )
  const given = filterFields.filter(field => (filter[field] ?? null) !== null)
  if (given.length === filterFields.length) return
  const names = Object.keys(filter) as (keyof AclFilter)[]
  const unknown = names.find(name => !filterFields.includes(name))
  if (unknown !== undefined)
    throw new KafkaError(`an ACL filter has no field ${unknown}; its fields are ${filterFields.join(', ')}`)
  if (given.length === 0 && names.length > 0)
    throw new KafkaError(
      `the filter's ${names[0]} is ${describe(filter[names[0]!])}, so it would match every ACL; pass {} to delete them all`,
    )
}

function requestOf(filter: AclFilter) {
  return {
    resourceTypeFilter: numberOf('resourceType', filter.resourceType),
    resourceNameFilter: filter.resourceName ?? null,
    patternTypeFilter: numberOf('patternType', filter.patternType),
    principalFilter: filter.principal ?? null,
    hostFilter: filter.host ?? null,
    operation: numberOf('operation', filter.operation),
    permissionType: numberOf('permissionType', filter.permissionType),
  }
}

function numberOf(kind: Kind, word = 'ANY'): number {
  const numbers: Readonly<Record<string, number>> = words[kind]
  const found = Object.hasOwn(numbers, word) ? numbers[word] : undefined
  if (found === undefined)
    throw new KafkaError(`${kind} '${word}' does not exist; use ${Object.keys(numbers).join(', ')}`)
  return found
}

type Numbered = { [K in Kind]: number } & Pick<Acl, 'resourceName' | 'principal' | 'host'>

function aclOf({ resourceName, principal, host, ...numbers }: Numbered): Acl {
  const wordOf = <K extends Kind>(kind: K) =>
    (Object.entries(words[kind]).find(([, number]) => number === numbers[kind])?.[0] ?? 'UNKNOWN') as Word<K>
  return {
    resourceType: wordOf('resourceType'),
    resourceName,
    patternType: wordOf('patternType'),
    principal,
    host,
    operation: wordOf('operation'),
    permissionType: wordOf('permissionType'),
  }
}
