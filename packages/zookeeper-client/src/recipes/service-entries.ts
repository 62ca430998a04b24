// Encodes and decodes the JSON in a service instance's znode, in the format of Curator's
// `JsonInstanceSerializer`. That serializer uses Jackson, which also stores the payload's Java class. An
// object gets the property `@class`, and a list or a long is written as `[class, value]`.
import { isJsonObject, tryParseJson } from '@vivarium/platform/internal/base'

/** A running instance of a service. */
export interface ServiceInstance<Payload = unknown> {
  name: string
  /** Identifies this instance among the instances of the service. Default: random. */
  id: string
  address: string
  port: number
  /** Anything that JSON can hold, for example a version. */
  payload: Payload | null
}

/**
 * Matches the Java class names that Jackson writes in a `[class, value]` pair: JDK classes and array types.
 */
const wrapperClass = /^(java\.(util|lang|math)\.[\w.$]+|\[+(L[\w.$]+;|[BCDFIJSZ]))(<.*>)?$/

export function encodeInstance(
  instance: ServiceInstance,
  extras: { enabled: boolean; payloadClass: string | null | undefined; nowMs: number },
): string {
  const { name, id, address, port, payload } = instance
  return JSON.stringify({
    name,
    id,
    address,
    port,
    sslPort: null,
    payload: extras.payloadClass === null ? payload : withJavaClass(payload, extras.payloadClass),
    registrationTimeUTC: extras.nowMs,
    serviceType: 'DYNAMIC',
    uriSpec: null,
    // Old versions of Curator reject the `enabled` property, so it is written only for disabled instances.
    ...(!extras.enabled && { enabled: false }),
  })
}

function withJavaClass(payload: unknown, payloadClass: string | undefined): unknown {
  // Serialize and parse the payload to find its JSON type, because a `toJSON` method may turn an object into
  // a string.
  const plain: unknown = JSON.parse(JSON.stringify(payload) ?? 'null')
  if (Array.isArray(plain)) return ['java.util.ArrayList', plain]
  if (!isJsonObject(plain)) return plain
  // If the payload has its own `@class` property, that property overrides the default class.
  return { '@class': payloadClass ?? 'java.util.LinkedHashMap', ...plain }
}

/** Returns null if the text does not describe an instance. */
export function decodeInstance<Payload>(
  text: string,
): { instance: ServiceInstance<Payload>; enabled: boolean } | null {
  const entry = tryParseJson(text)
  if (!isJsonObject(entry) || typeof entry.name !== 'string') return null
  const { name, id, address, port, sslPort, payload, enabled } = entry
  const instance = { name, id, address, port: port ?? sslPort, payload: withoutJavaClass(payload ?? null) }
  return { instance: instance as ServiceInstance<Payload>, enabled: enabled !== false }
}

function withoutJavaClass(payload: unknown): unknown {
  if (Array.isArray(payload)) {
    const [javaClass, value] = payload
    const isWrapped = payload.length === 2 && typeof javaClass === 'string' && wrapperClass.test(javaClass)
    return isWrapped ? value : payload
  }
  if (!isJsonObject(payload)) return payload
  const { '@class': _, ...fields } = payload
  return fields
}
