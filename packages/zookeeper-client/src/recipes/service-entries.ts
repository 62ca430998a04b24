// Encodes and decodes the JSON in a service instance's znode, in the format of Curator's
// `JsonInstanceSerializer`. That serializer uses Jackson, which also stores the payload's Java class. An
// object gets the property `@class`, and a list or a long is written as `[class, value]`.
import { isJsonObject, tryParseJson } from '@vivarium/platform/internal/base'
import { childPath } from '../subtrees.ts'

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

/** The template `{scheme}://{address}:{port}`, from which Spring Cloud's `getUri()` builds its result. */
const uriSpec = {
  parts: ['scheme', '://', 'address', ':', 'port'].map((value, i) => ({ value, variable: i % 2 === 0 })),
}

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
    uriSpec,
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

/** Decodes the children of a service's znode. An invalid entry must not hide the other instances. */
export function enabledInstances<Payload>(
  path: string,
  texts: ReadonlyMap<string, string>,
  log: { warn(message: string): void },
): ServiceInstance<Payload>[] {
  const instances: ServiceInstance<Payload>[] = []
  for (const [id, text] of texts) {
    const entry = decodeInstance<Payload>(text)
    if (entry === null)
      log.warn(`${childPath(path, id)} is left out: its data is not valid JSON for a service instance`)
    else if (entry.enabled) instances.push(entry.instance)
  }
  return instances
}

/** Returns null if the text does not describe an instance. */
function decodeInstance<Payload>(
  text: string,
): { instance: ServiceInstance<Payload>; enabled: boolean } | null {
  const entry = tryParseJson(text)
  if (!isJsonObject(entry) || typeof entry.name !== 'string') return null
  const { name, id, address, port, sslPort, payload, enabled } = entry
  const instance = { name, id, address, port: port ?? sslPort, payload: withoutJavaClass(payload ?? null) }
  return {
    instance: instance as ServiceInstance<Payload>,
    enabled: enabled !== false && isUpForSpring(payload),
  }
}

/** Spring Cloud leaves out an instance whose metadata has a status other than `UP`. */
function isUpForSpring(payload: unknown): boolean {
  const status = isJsonObject(payload) && isJsonObject(payload.metadata) && payload.metadata.instance_status
  return typeof status !== 'string' || status === '' || status.toUpperCase() === 'UP'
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
