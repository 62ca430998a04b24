/** Says why a quota for this user or client id would limit nobody. Unlike ACLs, quotas take every name literally. */
export function quotaNameProblem(name: string | null): string | null {
  if (name === null || !(name.endsWith('*') || name === '<default>')) return null
  return `A quota for "${name}" would limit nobody, because quotas have no wildcards. To limit everybody, set the default quota instead.`
}
