import { RegistryError } from '../errors.ts'
import type { RegistryNode } from '../node.ts'
import { findId, findSchema, findVersion } from '../operations/find.ts'
import { register } from '../operations/register.ts'
import { nameOf, qualifiedSubjectOf } from '../subjects.ts'
import { givenSchema } from './bodies.ts'
import { contentOf, versionOf, viewOf } from './responses.ts'
import { canonicalPath } from './rewrite.ts'

/**
 * Answers a serializer's request synchronously and without HTTP, for programs that run in the registry's
 * thread. `path` may include a query string.
 */
export function answerDirectly(
  node: RegistryNode,
  { method, path, body }: { method: string; path: string; body: string },
): { status: number; body: string } {
  try {
    const base = 'http://localhost'
    const url = new URL(canonicalPath(new URL(path, base), node.env.state), base)
    return { status: 200, body: JSON.stringify(answerTo(node, method, url, body)) }
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error
    return { status: error.status, body: JSON.stringify({ error_code: error.code, message: error.message }) }
  }
}

function answerTo(node: RegistryNode, method: string, { pathname, searchParams }: URL, body: string): object {
  const { env } = node
  const view = viewOf(searchParams, true)
  const [, id] = /^\/schemas\/ids\/(\d+)$/.exec(pathname) ?? []
  if (id !== undefined)
    return contentOf(env, findId(env.state, Number(id), searchParams.get('subject') ?? ''), view)
  const [, name, versions, version] =
    /^\/subjects\/([^/]+)(\/versions(?:\/(latest|\d+))?)?$/.exec(pathname) ?? []
  if (name === undefined || (method === 'POST') !== (version === undefined))
    throw new RegistryError(404, 'HTTP 404 Not Found')
  const subject = nameOf(qualifiedSubjectOf(decodeURIComponent(name)))
  if (version !== undefined) {
    const wanted = version === 'latest' ? version : Number(version)
    return versionOf(env, findVersion(env.state, subject, wanted, searchParams.has('deleted')), view)
  }
  const given = givenSchema(JSON.parse(body))
  const found =
    versions === undefined
      ? findSchema(env, subject, given, false)
      : node.writeLater(all => register(all, subject, given))
  return versionOf(env, found, view)
}
