import { Admin, type Acl as ClientAcl, type AclFilter as ClientFilter } from '@vivarium/kafka-client'
import type { Connection } from '../client/connection.ts'
import { need } from '../common/checks.ts'
import type { AclEntry, AclFilter, DeleteAclResponse, DescribeAclResponse } from '../types/admin.ts'
import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  ResourcePatternTypes,
} from '../types/constants.ts'
import type { AdminArgument } from './argument.ts'

/** The fields that kafkajs has as numbers, and the client as names. */
const enums = [
  { field: 'operation', clientField: 'operation', title: 'operation type', values: AclOperationTypes },
  {
    field: 'resourcePatternType',
    clientField: 'patternType',
    title: 'resource pattern type',
    values: ResourcePatternTypes,
  },
  {
    field: 'permissionType',
    clientField: 'permissionType',
    title: 'permission type',
    values: AclPermissionTypes,
  },
  { field: 'resourceType', clientField: 'resourceType', title: 'resource type', values: AclResourceTypes },
] as const
const texts = ['principal', 'host', 'resourceName'] as const
// kafkajs declares an optional string where it returns null.
const success = { errorCode: 0, errorMessage: null as unknown as string }

export async function createAcls(
  connection: Connection,
  { acl }: AdminArgument<'createAcls'>,
): Promise<boolean> {
  checkList(acl, 'ACL', false)
  await connection.use(cluster => new Admin(cluster).createAcls(acl.map(filterOf) as ClientAcl[]))
  return true
}

export async function describeAcls(connection: Connection, filter: AclFilter): Promise<DescribeAclResponse> {
  for (const field of texts)
    need(
      typeof (filter[field] ?? '') === 'string',
      `Invalid ${field}, the ${field} have to be a valid string`,
    )
  for (const { field, title, values } of enums)
    need(
      nameOf(values, filter[field]),
      `Invalid ${title.replace('pattern', 'pattern filter')} ${filter[field]}`,
    )
  const found = (await connection.use(cluster => new Admin(cluster).describeAcls(filterOf(filter)))).map(
    entryOf,
  )
  const byResource = Map.groupBy(
    found,
    acl => `${acl.resourceType} ${acl.resourcePatternType} ${acl.resourceName}`,
  )
  const resources = [...byResource.values()].map(entries => {
    const { resourceType, resourceName, resourcePatternType } = entries[0]!
    const acls = entries.map(({ principal, host, operation, permissionType }) => ({
      principal,
      host,
      operation,
      permissionType,
    }))
    return { resourceType, resourceName, resourcePatternType, acls }
  })
  return { ...success, throttleTime: 0, resources }
}

export async function deleteAcls(
  connection: Connection,
  { filters }: AdminArgument<'deleteAcls'>,
): Promise<DeleteAclResponse> {
  checkList(filters, 'ACL Filter', true)
  const filterResponses = []
  for (const filter of filters) {
    const deleted = await connection.use(cluster => new Admin(cluster).deleteAcls(filterOf(filter)))
    filterResponses.push({ ...success, matchingAcls: deleted.map(acl => ({ ...success, ...entryOf(acl) })) })
  }
  return { throttleTime: 0, filterResponses }
}

function checkList(list: readonly AclFilter[], subject: string, areTextsOptional: boolean): void {
  need(Array.isArray(list), `Invalid ${subject} array ${list}`)
  need(list.length > 0, `Empty ${subject} array`)
  for (const entry of list as readonly AclFilter[]) {
    for (const field of texts)
      need(
        typeof entry[field] === 'string' || (areTextsOptional && entry[field] === undefined),
        `Invalid ${subject} array, the ${field}s have to be a valid string`,
      )
    for (const { field, title, values } of enums)
      need(nameOf(values, entry[field]), `Invalid ${title} ${entry[field]}: ${JSON.stringify(entry)}`)
  }
}

function nameOf(values: Readonly<Record<string, number>>, number: number): string | undefined {
  return Object.keys(values).find(name => values[name] === number)
}

function filterOf(filter: AclFilter): ClientFilter {
  return Object.fromEntries([
    ...texts.map(field => [field, filter[field]]),
    ...enums.map(({ field, clientField, values }) => [clientField, nameOf(values, filter[field])]),
  ])
}

function entryOf(acl: ClientAcl): AclEntry {
  return Object.fromEntries([
    ...texts.map(field => [field, acl[field]]),
    ...enums.map(({ field, clientField, values }) => [
      field,
      (values as Record<string, number>)[acl[clientField]] ?? values.UNKNOWN,
    ]),
  ])
}
