import type { Format } from './formats.ts'
import { type SchemaRegistry, sessionOf } from './registry.ts'
import { inContextOf } from './registry-requests.ts'
import type { RegistrySession } from './registry-session.ts'

/**
 * Builds a format whose schemas are in a registry. The format's `forState` method builds the variant that a
 * stream application uses to store values in its state.
 */
export function registeredFormat<T>(
  registry: SchemaRegistry,
  subject: string,
  build: (session: RegistrySession) => Format<T>,
): Format<T> {
  const variants = new Map<string, Format<T>>()
  return {
    ...following(registry, build),
    forState: applicationId => {
      if (!variants.has(applicationId))
        variants.set(
          applicationId,
          following(registry, session => build(sparing(session, subject, applicationId))),
        )
      return variants.get(applicationId)!
    },
  }
}

/** Builds a format for each registry that is in use, so that the schema ids of a test's stand-in never reach a real topic. */
function following<T>(registry: SchemaRegistry, build: (session: RegistrySession) => Format<T>): Format<T> {
  const formats = new WeakMap<RegistrySession, Format<T>>()
  const current = () => {
    const session = sessionOf(registry)
    if (!formats.has(session)) formats.set(session, build(session))
    return formats.get(session)!
  }
  const { name, prepareDeserialize } = current()
  return {
    name,
    prepareSerialize: () => current().prepareSerialize?.(),
    serialize: value => current().serialize(value),
    ...(prepareDeserialize && {
      prepareDeserialize: (bytes, start, end) => current().prepareDeserialize!(bytes, start, end),
    }),
    deserialize: (bytes, start, end) => current().deserialize(bytes, start, end),
  }
}

/**
 * Returns a registry session that never adds a version to `subject`. If the session is asked to register a
 * schema that `subject` does not already contain, it registers the schema under a separate subject, whose
 * name is prefixed with the application id.
 */
function sparing(session: RegistrySession, subject: string, applicationId: string): RegistrySession {
  const context = inContextOf(subject, '')
  const own = `${context}${applicationId}-${subject.slice(context.length)}`
  return {
    find: session.find.bind(session),
    latest: session.latest.bind(session),
    lookUp: session.lookUp.bind(session),
    *register(target, schema, details = {}) {
      if (target !== subject) return yield* session.register(target, schema, details)
      return (
        (yield* session.lookUp(subject, schema, details))?.id ??
        (yield* session.register(own, schema, details))
      )
    },
  }
}
