/**
 * Whether a group belongs to the schema registries, which choose their leader with it, instead of to a
 * program of the user.
 */
export function isService(group: string): boolean {
  return group === 'schema-registry'
}
