import { RegistryError } from '../errors.ts'
import type { RegistryNode } from '../node.ts'
import { findId, findSchema, findVersion } from '../operations/find.ts'
import { register } from '../operations/register.ts'
import { nameOf, qualifiedSubjectOf } from '../subjects.ts'
import { contentOf, versionOf, viewOf } from './answers.ts'
import { givenSchema } from './bodies.ts'
import { canonicalPath } from './rewrite.ts'

/** Answers the requests of serializers without HTTP and without waiting, for programs in the same thread. `path` may have a query. */
export function answerDirectly(
  node: RegistryNode,
  { method, path, body }: { method: string; path: string; body: string },
): { status: number; body: string } {
  try {
    const base = 'http://localhost'
    const url = new URL(canonicalPath(new URL(path, base), node.facts.state), base)
    return { status: 200, body: JSON.stringify(answerTo(node, method, url, body)) }
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error
    return { status: error.status, body: JSON.stringify({ error_code: error.code, message: error.message }) }
  }
}

function answerTo(node: RegistryNode, method: string, { pathname, searchParams }: URL, body: string): object {
  const { facts } = node
  const view = viewOf(searchParams, true)
  const [, id] = /^\/schemas\/ids\/(\d+)$/.exec(pathname) ?? []
  if (id !== undefined)
    return contentOf(facts, findId(facts.state, Number(id), searchParams.get('subject') ?? ''), view)
  const [, name, versions, version] =
    /^\/subjects\/([^/]+)(\/versions(?:\/(latest|\d+))?)?$/.exec(pathname) ?? []
  if (name === undefined || (method === 'POST') !== (version === undefined))
    throw new RegistryError(404, 'HTTP 404 Not Found')
  const subject = nameOf(qualifiedSubjectOf(decodeURIComponent(name)))
  if (version !== undefined)
    return versionOf(
      facts,
      findVersion(
        facts.state,
        subject,
        version === 'latest' ? version : Number(version),
        searchParams.has('deleted'),
      ),
      view,
    )
  const given = givenSchema(JSON.parse(body))
  const found =
    versions === undefined
      ? findSchema(facts, subject, given, false)
      : node.writeLater(all => register(all, subject, given))
  return versionOf(facts, found, view)
}
