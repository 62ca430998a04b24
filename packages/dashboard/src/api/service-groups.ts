/**
 * Whether this is the group that schema registries use for leader election, rather than an application's
 * group.
 */
export function isService(group: string): boolean {
  return group === 'schema-registry'
}
