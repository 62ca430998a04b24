import { errorCode } from '@vivarium/kafka-protocol'
import type { Operation, ResourceType } from '../security/acls/acl.ts'

/**
 * An operation on a resource type, for example `Read Group`: reading from the group that the request names.
 */
export type Right = `${Operation} ${ResourceType}`

/**
 * The permissions that a request needs, as in Kafka. A handler gets only the authorized part of a request, so
 * that clients cannot find out whether a resource that they may not see exists.
 */
export interface Permission {
  /** All of these are needed for any part of the request. */
  readonly needs?: readonly Right[]
  readonly listed?: Listed
  /** The response if the whole request is denied. Not needed if `listed` has it. */
  readonly refuse?: (request: never, code: number) => object
  /** The handler checks further permissions itself, because they depend on more than the request. */
  readonly inHandler?: readonly Right[]
}

/**
 * The resources that a request lists, each of which needs a permission. Each unauthorized resource gets its
 * own error in the response.
 */
export interface Listed {
  readonly right: Right
  /** The field of the request that lists them, and that of the response. */
  readonly fields: readonly [request: string, response: string]
  /** Finds the name; undefined for the cluster itself. */
  readonly nameOf: (item: never) => string | undefined
  /** Finds the type of a resource, if it can differ from the one in `right`. */
  readonly typeOf?: (item: never) => ResourceType
  readonly refuse: (item: never, code: number) => object
}

/** For requests that change nothing and return no protected data. */
export const everybody: Permission = {}

/** The fields by which requests name topics, and partitions in them. */
export interface NamedTopic {
  readonly name?: string | null
  readonly topic?: string
  readonly partitions?: readonly Part[]
  readonly partitionIndexes?: readonly Part[]
}

type Part =
  | number
  | { readonly index?: number; readonly partition?: number; readonly partitionIndex?: number }

const nameOfTopic = ({ name, topic }: NamedTopic): string => name ?? topic ?? ''

/** The partition index, in any request format. */
const numberOf = (part: Part): number =>
  typeof part === 'number' ? part : (part.partitionIndex ?? part.partition ?? part.index ?? 0)

/** Each topic that the request lists needs a permission. */
export function eachTopic(
  operation: Operation,
  refuse: Listed['refuse'] = refusedTopic,
  fields: Listed['fields'] = ['topics', 'topics'],
): Listed {
  return { right: `${operation} Topic`, fields, nameOf: nameOfTopic, refuse }
}

export function refusedTopic(item: NamedTopic, code: number) {
  const parts = item.partitions ?? item.partitionIndexes ?? []
  const partitions = parts.map(part => ({ partitionIndex: numberOf(part), errorCode: code }))
  return { name: nameOfTopic(item), partitions }
}

/** Each group or transactional id of a list needs a permission. `key` is its name in the response. */
export function eachId(right: Right, key: string, fields: Listed['fields']): Listed {
  return { right, fields, nameOf: String, refuse: (id: string, code) => ({ [key]: id, errorCode: code }) }
}

/** The config resource types that have their own ACLs, by their codes in requests. */
const configuredTypes: ReadonlyMap<number, ResourceType> = new Map([
  [2, 'Topic'],
  [32, 'Group'],
])

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

/**
 * Describes the permissions of a config request. The configuration of a topic or a group needs a permission
 * on that topic or group. Any other configuration needs a permission on the cluster.
 */
export function eachResource(operation: Operation, answered: string): Listed {
  return {
    right: `${operation} Topic`,
    fields: ['resources', answered],
    nameOf: ({ resourceType, resourceName }: Resource) =>
      configuredTypes.has(resourceType) ? resourceName : undefined,
    typeOf: ({ resourceType }: Resource) => configuredTypes.get(resourceType) ?? 'Cluster',
    refuse: ({ resourceType, resourceName }: Resource, code) => ({
      errorCode: code,
      errorMessage: null,
      resourceType,
      resourceName,
    }),
  }
}

/** Whether this is an inter-broker request. */
export function isBetweenBrokers({ needs = [] }: Permission): boolean {
  return needs.includes('ClusterAction Cluster')
}

/** Whether the request needs no permission at all, like the SASL requests. */
export function isForEverybody({ needs = [], inHandler = [], listed }: Permission): boolean {
  return needs.length + inHandler.length === 0 && listed === undefined
}

export function partsOf(right: Right): [Operation, ResourceType] {
  return right.split(' ') as [Operation, ResourceType]
}

/** The authorization error for each resource type. */
export const refusalCodes: Readonly<Record<ResourceType, number>> = {
  Topic: errorCode.TOPIC_AUTHORIZATION_FAILED,
  Group: errorCode.GROUP_AUTHORIZATION_FAILED,
  Cluster: errorCode.CLUSTER_AUTHORIZATION_FAILED,
  TransactionalId: errorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  DelegationToken: errorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
  User: errorCode.CLUSTER_AUTHORIZATION_FAILED,
}
