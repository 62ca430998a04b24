import { type CreateAclsRequest, type DescribeAclsRequest, errorCode } from '@vivarium/kafka-protocol'
import {
  type AclEntry,
  anyCode,
  clusterName,
  matchingPattern,
  nameOf,
  operations,
  operationsOf,
  patternTypes,
  permissionTypes,
  type ResourcePattern,
  resourceTypes,
} from './acl.ts'

/** The response to ACL requests if no authorizer is configured. */
export const securityDisabled: { errorCode: number; errorMessage: string } = {
  errorCode: errorCode.SECURITY_DISABLED,
  errorMessage: 'No Authorizer is configured on the broker',
}

type Refusal = typeof securityDisabled

/** Reads an ACL that a client wants to add. Returns the problem if it is invalid. */
export function readCreation(
  creation: CreateAclsRequest['creations'][number],
): { pattern: ResourcePattern; entry: AclEntry } | Refusal {
  const { resourceName: name, principal, host } = creation
  const type = nameOf(resourceTypes, creation.resourceType)
  const patternType = nameOf(patternTypes, creation.resourcePatternType)
  const operation = nameOf(operations, creation.operation)
  const permissionType = nameOf(permissionTypes, creation.permissionType)
  const refuse = (errorMessage: string) => ({ errorCode: errorCode.INVALID_REQUEST as number, errorMessage })
  if (type === null || patternType === null || operation === null || permissionType === null)
    return refuse('The ACL has an unknown resource type, pattern type, operation or permission type')
  if (name === '' || name.includes('/') || name === '.' || name === '..')
    return refuse('The resource name is invalid')
  if (type === 'Cluster' && name !== clusterName)
    return refuse(`The only valid name for the CLUSTER resource is ${clusterName}`)
  if (operation !== 'All' && !operationsOf[type].includes(operation))
    return refuse(`${operation} does not exist for resources of type ${type}`)
  if (!/^[^:]+:./.test(principal)) return refuse(`Invalid principal ${principal}: it must be like User:alice`)
  return { pattern: { type, name, patternType }, entry: { principal, permissionType, operation, host } }
}

export function isSameEntry(a: AclEntry, b: AclEntry): boolean {
  return (
    a.principal === b.principal &&
    a.permissionType === b.permissionType &&
    a.operation === b.operation &&
    a.host === b.host
  )
}

type Filter = Omit<DescribeAclsRequest, 'throttleTimeMs'>

/** Finds the ACLs that a filter matches, with the codes that responses use. */
export function* matchingAcls(
  acls: Iterable<readonly [ResourcePattern, readonly AclEntry[]]>,
  filter: Filter,
) {
  for (const [pattern, entries] of acls) {
    if (!isAsked(pattern, filter)) continue
    const resource = {
      resourceType: resourceTypes[pattern.type] as number,
      resourceName: pattern.name,
      patternType: patternTypes[pattern.patternType] as number,
    }
    for (const entry of entries) {
      const operation = operations[entry.operation] as number
      const permissionType = permissionTypes[entry.permissionType] as number
      const isWanted =
        (filter.principalFilter ?? entry.principal) === entry.principal &&
        (filter.hostFilter ?? entry.host) === entry.host &&
        [anyCode, operation].includes(filter.operation) &&
        [anyCode, permissionType].includes(filter.permissionType)
      if (isWanted)
        yield {
          ...resource,
          principal: entry.principal,
          host: entry.host,
          operation,
          permissionType,
          pattern,
          entry,
        }
    }
  }
}

function isAsked({ type, name, patternType }: ResourcePattern, filter: Filter): boolean {
  if (![anyCode, resourceTypes[type]].includes(filter.resourceTypeFilter)) return false
  const { resourceNameFilter: asked, patternTypeFilter } = filter
  if (patternTypeFilter === matchingPattern && asked !== null)
    return patternType === 'Prefixed' ? asked.startsWith(name) : name === asked || name === '*'
  const isOfPattern = [anyCode, matchingPattern, patternTypes[patternType]].includes(patternTypeFilter)
  return isOfPattern && (asked === null || asked === name)
}
