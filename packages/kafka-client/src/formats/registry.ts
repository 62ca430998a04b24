import type { SchemaRegistry } from './registry-interface.ts'
import { type RegistryOptions, RegistryRequests, UnknownSchemaError } from './registry-requests.ts'
import {
  HttpSession,
  type RegisteredSchema,
  type RegistrySession,
  type SchemaDetails,
} from './registry-session.ts'
import { standInFor } from './stand-ins.ts'
import { remember, runBlocking, type Steps } from './steps.ts'

export type { RegisteredSchema, SchemaRegistry }

const sessions = new WeakMap<SchemaRegistry, RegistrySession>()
const urls = new WeakMap<SchemaRegistry, string>()

/**
 * Connects formats to a schema registry with Confluent's HTTP API, such as Vivarium, Karapace, Apicurio or
 * Redpanda. `url` may include credentials, and may list several instances, separated by commas. Schemas are
 * cached after the first request.
 *
 * @example const registry = schemaRegistry('http://registry1:8081,http://registry2:8081')
 */
export function schemaRegistry(url: string, options: RegistryOptions = {}): SchemaRegistry {
  const session = new HttpSession(new RegistryRequests(url, options))
  const registry: SchemaRegistry = {
    find: (id, subject) => runBlocking(sessionOf(registry).find(id, subject)),
    latest: subject => runBlocking(sessionOf(registry).latest(subject)),
    register: (subject, schema, more) => runBlocking(sessionOf(registry).register(subject, schema, more)),
  }
  sessions.set(registry, session)
  urls.set(registry, url)
  return registry
}

/**
 * Returns the non-blocking interface of a registry, or of the one that stands in for it now. A registry that was not
 * created by `schemaRegistry` is wrapped in an adapter that calls its methods directly.
 */
export function sessionOf(named: SchemaRegistry): RegistrySession {
  const url = urls.get(named)
  const registry = (url === undefined ? undefined : standInFor(url)) ?? named
  if (!sessions.has(registry)) sessions.set(registry, adapted(registry))
  return sessions.get(registry)!
}

function adapted(registry: SchemaRegistry): RegistrySession {
  const ids = new Map<string, number>()
  const register = (subject: string, schema: string, details?: SchemaDetails) => {
    const key = JSON.stringify([subject, schema, details])
    return ids.get(key) ?? remember(ids, key, registry.register(subject, schema, details))
  }
  return {
    find: (id, subject) => done(registry.find(id, subject)),
    latest: subject => done(registry.latest(subject)),
    register: (subject, schema, details) => done(register(subject, schema, details)),
    // The interface can find a schema only by registering it.
    lookUp: (subject, schema, details) =>
      done({ id: register(subject, schema, details), version: registry.latest(subject).version ?? 1 }),
  }
}

// biome-ignore lint/correctness/useYield: these steps need no request.
function* done<T>(value: T): Steps<T> {
  return value
}

/**
 * Creates an in-memory schema registry for tests.
 *
 * @example const format = avro(schemasInMemory(), 'names-value', 'string')
 */
export function schemasInMemory(): SchemaRegistry {
  const schemas: { subject: string; schema: string }[] = []
  return {
    find: id => {
      const found = schemas[id - 1]
      if (found === undefined) throw new UnknownSchemaError(`no schema has the id ${id}`)
      return found.schema
    },
    latest: subject => {
      const index = schemas.findLastIndex(stored => stored.subject === subject)
      if (index < 0)
        throw new UnknownSchemaError(`no schema of ${subject} has been registered in the test's registry`)
      return { id: index + 1, schema: schemas[index]!.schema }
    },
    register: (subject, schema) => {
      const index = schemas.findIndex(stored => stored.subject === subject && stored.schema === schema)
      return index < 0 ? schemas.push({ subject, schema }) : index + 1
    },
  }
}
