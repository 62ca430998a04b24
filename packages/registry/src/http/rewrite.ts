import type { SchemaState } from '../store/state.ts'

/**
 * Returns the canonical path of a request. Removes empty segments, and moves the context into the subject's
 * name, so that `/contexts/.staging/subjects/orders` becomes `/subjects/:.staging:orders`. Also resolves
 * subject aliases, unless `state` is null.
 */
export function canonicalPath(url: URL, state: SchemaState | null): string {
  const query = new URLSearchParams(url.search)
  let segments = url.pathname.split('/').filter(segment => segment !== '')
  if (segments[0] === 'contexts' && segments.length > 1) segments = outOfContext(segments, query)
  const at = subjectIndex(segments)
  const alias = (name: string) => state?.aliasOf(name) ?? null
  const target =
    at < segments.length && segments[at - 1] === 'subjects' ? alias(decoded(segments[at]!)) : null
  if (target !== null) segments[at] = encodeURIComponent(target)
  const queryTarget = segments[0] === 'schemas' ? alias(query.get('subject') ?? '') : null
  if (queryTarget !== null) query.set('subject', queryTarget)
  return `/${segments.join('/')}${query.size === 0 ? '' : `?${query}`}`
}

function subjectIndex(segments: readonly string[]): number {
  return segments[0] === 'compatibility' ? 2 : 1
}

function outOfContext([, given, ...segments]: readonly string[], query: URLSearchParams): string[] {
  const context = `:${decoded(given!)
    .replace(/^:?\.?/, '.')
    .replace(/:$/, '')}:`
  const qualified = (name: string) => (/^:[.*]/.test(name) ? name : `${context}${name}`)
  const [resource] = segments
  const at = subjectIndex(segments)
  if (resource === undefined) return ['contexts', encodeURIComponent(context)]
  if (resource === 'schemas' || (resource === 'subjects' && segments.length === 1)) {
    const key = segments.length === 1 ? 'subjectPrefix' : 'subject'
    query.set(key, qualified(query.get(key) ?? ''))
  } else if (['subjects', 'compatibility', 'config', 'mode'].includes(resource))
    segments[at] = encodeURIComponent(qualified(decoded(segments[at] ?? '')))
  return segments
}

/** Leaves text with an invalid percent escape unchanged. No subject has such a name. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
