// Kafka's ACL vocabulary, with the codes that requests use.

export const resourceTypes = {
  Topic: 2,
  Group: 3,
  Cluster: 4,
  TransactionalId: 5,
  DelegationToken: 6,
  User: 7,
} as const
export type ResourceType = keyof typeof resourceTypes

export const operations = {
  All: 2,
  Read: 3,
  Write: 4,
  Create: 5,
  Delete: 6,
  Alter: 7,
  Describe: 8,
  ClusterAction: 9,
  DescribeConfigs: 10,
  AlterConfigs: 11,
  IdempotentWrite: 12,
  CreateTokens: 13,
  DescribeTokens: 14,
} as const
export type Operation = keyof typeof operations

export const permissionTypes = { Deny: 2, Allow: 3 } as const
/** `Prefixed`: the permission is for all resources whose name begins with this one. */
export const patternTypes = { Literal: 3, Prefixed: 4 } as const
/** Stands for any value in a filter. */
export const anyCode = 1
/** Filters for all patterns that apply to a name. */
export const matchingPattern = 2

/** The only resource of type Cluster. */
export const clusterName = 'kafka-cluster'

/** A permission of one principal. `*` stands for all hosts, and `User:*` for all users. */
export interface AclEntry {
  readonly principal: string
  readonly permissionType: keyof typeof permissionTypes
  readonly operation: Operation
  readonly host: string
}

/** The resources to which an ACL applies. In a literal pattern, the name `*` means all of them. */
export interface ResourcePattern {
  readonly type: ResourceType
  readonly name: string
  readonly patternType: keyof typeof patternTypes
}

/** The operations that exist for each type. */
export const operationsOf: Readonly<Record<ResourceType, readonly Operation[]>> = {
  Topic: ['Read', 'Write', 'Create', 'Describe', 'Delete', 'Alter', 'DescribeConfigs', 'AlterConfigs'],
  Group: ['Read', 'Describe', 'Delete', 'DescribeConfigs', 'AlterConfigs'],
  Cluster: [
    'Create',
    'ClusterAction',
    'DescribeConfigs',
    'AlterConfigs',
    'IdempotentWrite',
    'Alter',
    'Describe',
  ],
  TransactionalId: ['Describe', 'Write'],
  DelegationToken: ['Describe'],
  User: ['CreateTokens', 'DescribeTokens'],
}

/** Looks up a code or name in one of the tables above. */
export function nameOf<T extends Readonly<Record<string, number>>>(table: T, code: number): keyof T | null {
  return Object.keys(table).find(name => table[name] === code) ?? null
}
