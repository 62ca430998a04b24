import { errorCode } from '@vivarium/kafka-protocol'
import type { Operation, ResourceType } from '../security/acls/acl.ts'

/** A right to do something, for example `Read Group`: to read from the group that the request names. */
export type Right = `${Operation} ${ResourceType}`

/**
 * The rights that a request needs, as in Kafka. A handler gets only the part of a request that is allowed, so that clients cannot
 * find out whether a resource exists that they may not see.
 */
export interface Permission {
  /** All of these are needed for any part of the request. */
  readonly needs?: readonly Right[]
  readonly listed?: Listed
  /** The response if the whole request is refused. Not needed if `listed` has it. */
  readonly refuse?: (request: never, code: number) => object
  /** The handler asks for further rights itself, because they depend on more than the request. */
  readonly inHandler?: readonly Right[]
}

/** The resources that a request lists, each of which needs a right. Those without it are refused one by one. */
export interface Listed {
  readonly right: Right
  /** The field of the request that lists them, and that of the response. */
  readonly fields: readonly [request: string, response: string]
  /** Finds the name; undefined for the cluster itself. */
  readonly nameOf: (item: never) => string | undefined
  /** Finds the type of a resource, if they can have another than `right` names. */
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

/** The number of a partition, in any format of a request. */
const numberOf = (part: Part): number =>
  typeof part === 'number' ? part : (part.partitionIndex ?? part.partition ?? part.index ?? 0)

/** Each topic that the request lists needs a right. */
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

/** Each group or transactional id of a list needs a right. `key` is its name in the response. */
export function eachId(right: Right, key: string, fields: Listed['fields']): Listed {
  return { right, fields, nameOf: String, refuse: (id: string, code) => ({ [key]: id, errorCode: code }) }
}

/** The types of resources whose configuration has ACLs of its own, by their numbers in requests. */
const configuredTypes: ReadonlyMap<number, ResourceType> = new Map([
  [2, 'Topic'],
  [32, 'Group'],
])

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

/** The configuration of a topic or a group needs a permission on that resource, and any other one on the cluster. */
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

/** Whether only brokers send the request, to each other. */
export function isBetweenBrokers({ needs = [] }: Permission): boolean {
  return needs.includes('ClusterAction Cluster')
}

/** Whether the request needs no right at all, as those of a login. */
export function isForEverybody({ needs = [], inHandler = [], listed }: Permission): boolean {
  return needs.length + inHandler.length === 0 && listed === undefined
}

export function partsOf(right: Right): [Operation, ResourceType] {
  return right.split(' ') as [Operation, ResourceType]
}

/** The error for a missing right, by type of resource. */
export const refusalCodes: Readonly<Record<ResourceType, number>> = {
  Topic: errorCode.TOPIC_AUTHORIZATION_FAILED,
  Group: errorCode.GROUP_AUTHORIZATION_FAILED,
  Cluster: errorCode.CLUSTER_AUTHORIZATION_FAILED,
  TransactionalId: errorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  DelegationToken: errorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
  User: errorCode.CLUSTER_AUTHORIZATION_FAILED,
}
