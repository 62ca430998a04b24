import { type Property, parseProperties } from '@vivarium/platform'

/** Facts about the container from which a server's configuration follows. */
export interface Container {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly hostname: string
  /** Whether a volume is mounted at this path or above it. */
  isOnVolume(path: string): boolean
  exists(path: string): boolean
  /** The content of a file; null if it is missing. */
  read(path: string): string | null
}

/** The files that a server needs, and what the log must say about them. */
export interface Plan {
  /** The path of the server's configuration, which is one of `files`. */
  readonly configFile: string
  readonly files: ReadonlyMap<string, string>
  readonly notes: readonly string[]
  /** Files and folders to rename before `files` are written, with their new paths. */
  readonly moves?: ReadonlyMap<string, string> | undefined
}

/** The environment does not describe a server that we can run. The message names the variable. */
export class EnvironmentError extends Error {
  override name = 'EnvironmentError'
}

/** The image's own volume. */
export function dataFolder({ env }: Container): string {
  return env.VIVARIUM_DATA ?? '/var/lib/vivarium'
}

/** The port for metrics, health checks and the dashboard. */
export function httpPort({ env }: Container): string {
  return env.VIVARIUM_HTTP_PORT ?? '8080'
}

/**
 * Returns the ordinal at the end of the host name if this container is in a pod of a Kubernetes StatefulSet,
 * and otherwise null. Kubernetes is detected by KUBERNETES_SERVICE_HOST, which the kubelet sets in every
 * container. Two other kinds of pod have host names that can end in digits, and must not match: a pod on the
 * host's network has the node's name, such as ip-10-0-3-17, and a pod of a Deployment ends in five random
 * characters.
 */
export function ordinalOf({ env, hostname }: Container): number | null {
  const name = hostname.split('.')[0]!
  if (env.KUBERNETES_SERVICE_HOST === undefined || /(-\d{1,3}){4}$/.test(name)) return null
  const digits = /-(0|[1-9]\d{0,3})$/.exec(name)?.[1]
  return digits === undefined ? null : Number(digits)
}

/**
 * Replaces `{password}` in a JAAS configuration with the value of VIVARIUM_SASL_PASSWORD, quoted and escaped.
 * Kubernetes could insert the password from a Secret by itself, but would not escape quotes and backslashes.
 */
export function withSaslPassword(
  { env }: Container,
  jaasConfig: string,
  syntax: 'plain' | 'properties',
): string {
  if (env.VIVARIUM_SASL_PASSWORD === undefined) return jaasConfig
  const quoted = `"${withoutFinalLineBreak(env.VIVARIUM_SASL_PASSWORD).replace(/["\\]/g, '\\$&')}"`
  return jaasConfig.replaceAll('{password}', () =>
    syntax === 'plain' ? quoted : quoted.replaceAll('\\', '\\\\'),
  )
}

/** Editors and `echo` end a file with a line break, which is not part of the password in that file. */
export function withoutFinalLineBreak(text: string): string {
  return text.replace(/[\r\n]+$/, '')
}

/** Kubernetes sets such variables for each service, for example ZOOKEEPER_PORT=tcp://10.0.0.1:2181. */
function isServiceLink(name: string, value: string): boolean {
  return (
    /_SERVICE_(HOST|PORT)|_PORT_\d+_(TCP|UDP)/.test(name) ||
    (name.endsWith('_PORT') && /^(tcp|udp):\/\//.test(value))
  )
}

/** The variables that begin with a prefix, each with the rest of its name. */
export function variablesIn(
  { env }: Container,
  prefix: RegExp,
): { name: string; rest: string; value: string }[] {
  return Object.entries(env)
    .map(([name, value = '']) => ({ name, rest: name.replace(prefix, ''), value }))
    .filter(({ name, rest, value }) => rest !== name && !isServiceLink(name, value))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

/**
 * Reads the first configuration file in `paths` that exists in the container, and adds a note that names the
 * file to `notes`. Returns an empty map if none of the files exists.
 */
export function mountedConfig(
  container: Container,
  paths: readonly string[],
  notes: string[],
): Map<string, Property> {
  const [path, ...others] = paths.filter(candidate => container.exists(candidate))
  if (path === undefined) return new Map()
  notes.push(
    `Reading ${path}; variables override its settings`,
    ...others.map(other => `${other} has no effect, because only one file is read`),
  )
  return parseProperties(container.read(path)!.replace(/^\uFEFF/, ''), path)
}

/** Names the variables of another role, which Compose files often share between services. */
export function foreignVariables(container: Container, prefix: RegExp): string[] {
  // The servers themselves read and report the flags for the JVM.
  const foreign = variablesIn(container, prefix).filter(({ name }) => !name.endsWith('_OPTS'))
  return foreign.map(({ name }) => `${name} has no effect on this server`)
}

/** LOG_RETENTION_MS stands for log.retention.ms. Two underscores stand for one, and three for a hyphen. */
export function dottedKey(name: string): string {
  return name.toLowerCase().replace(/_{1,3}/g, ({ length }) => '._-'[length - 1]!)
}

export function isOff(value: string): boolean {
  return /^(|no|false|0|none|plaintext)$/i.test(value.trim())
}

/**
 * A generated properties file. Each entry records the environment variable that it came from, so that the
 * server's errors and warnings can name that variable.
 */
export class PropertiesFile {
  readonly #entries = new Map<string, { value: string; variable: string | undefined }>()

  constructor(defaults: Readonly<Record<string, string | number>> = {}) {
    for (const [key, value] of Object.entries(defaults)) this.set(key, String(value))
  }

  /** The value has the syntax of a properties file, as in the other images: a backslash begins an escape. */
  set(key: string, value: string, variable?: string): void {
    this.#entries.set(key, { value, variable })
  }

  /** Sets a value that must arrive unchanged, such as a path or a password from a file. */
  setVerbatim(key: string, value: string, variable?: string): void {
    this.set(key, value.replaceAll('\\', '\\\\').replaceAll('\n', '\\n'), variable)
  }

  get(key: string): string | undefined {
    return this.#entries.get(key)?.value
  }

  keys(): string[] {
    return [...this.#entries.keys()]
  }

  variableOf(key: string): string | undefined {
    return this.#entries.get(key)?.variable
  }

  toString(): string {
    const lines = [...this.#entries].map(([key, { value, variable }]) => {
      // A block of YAML brings line breaks. Those that do not continue a line must not begin another entry.
      const oneLine = value.replace(/[\r\n]+$/, '').replace(/(?<![\\\r])\r?\n/g, '\\n')
      return `${variable === undefined ? '' : `#vivarium:source ${variable}\n`}${key}=${oneLine}\n`
    })
    return lines.join('')
  }
}
