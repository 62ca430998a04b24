import type { Context } from 'hono'
import { errors, RegistryError } from '../errors.ts'
import type { GivenSchema } from '../operations/candidate.ts'
import { nameOf, qualifiedSubjectOf } from '../subjects.ts'
import { givenSchema } from './bodies.ts'

const highestVersion = 2 ** 31 - 1

/** Reads the schema from a request's body. */
export async function schemaIn(c: Context): Promise<GivenSchema> {
  return { ...givenSchema(await bodyOf(c)), normalize: flag(c, 'normalize'), force: flag(c, 'force') }
}

export async function bodyOf(c: Context): Promise<unknown> {
  try {
    return await c.req.json()
  } catch (error) {
    throw new RegistryError(400, `The body is not valid JSON: ${(error as Error).message}`)
  }
}

/** The subject or context that the path names, as it is stored. */
export function subjectIn(c: Context): string {
  return nameOf(qualifiedSubjectOf(c.req.param('subject')!))
}

/** Like `subjectIn`, for settings; null for the global ones. */
export function ownerIn(c: Context): string | null {
  const name = c.req.param('subject')
  return name === undefined ? null : nameOf(qualifiedSubjectOf(name)) || null
}

export function versionIn(c: Context): number | 'latest' {
  const text = c.req.param('version')!
  if (text === 'latest' || text === '-1') return 'latest'
  const version = Number(text)
  if (!/^\d+$/.test(text) || version < 1 || version > highestVersion) throw errors.invalidVersion(text)
  return version
}

export function idIn(c: Context): number {
  const text = c.req.param('id')!
  if (!/^\d{1,10}$/.test(text)) throw new RegistryError(404, `HTTP 404 Not Found: ${text} is not an id`)
  return Number(text)
}

export function flag(c: Context, name: string): boolean {
  return c.req.query(name)?.toLowerCase() === 'true'
}

/** The part of a list that the query asks for with `offset` and `limit`. */
export function paged<T>(c: Context, list: readonly T[]): readonly T[] {
  const offset = Math.max(0, Number(c.req.query('offset') ?? 0) || 0)
  const limit = Number(c.req.query('limit') ?? -1)
  return limit > 0 ? list.slice(offset, offset + limit) : list.slice(offset)
}
