/**
 * Resolves references to externalized configuration, such as `${file:/etc/kafka/secrets:billing}` (KIP-421).
 *
 * A reference has the form `${provider:[path:]key}`, where `config.providers` lists the provider. Any other
 * `${…}` is plain text. Apache Kafka leaves a reference in place if its key is missing or not allowed, and the
 * text of the reference then serves as the password. Here, that is an error.
 *
 * Invariants:
 * - Every reference is replaced, or the whole configuration is refused.
 * - A resolved value is not searched for further references.
 * - A properties file is read once, so a user name and its password come from the same version of the file.
 * - Callers pass only the operator's own settings. Resolving the text of a request would let a client read
 *   this machine's files.
 */
import { basename, isAbsolute, join, relative, resolve, sep } from 'node:path'
import { splitList } from './base/index.ts'
import { ConfigError, type Refuse, stopStart } from './config.ts'
import type { Disk } from './disk.ts'
import { javaPattern } from './java/pattern.ts'
import { type Property, parseProperties } from './properties.ts'
import { decodeText } from './text.ts'

type Properties = ReadonlyMap<string, Property>

interface Sources {
  disk: Pick<Disk, 'readFile' | 'stat' | 'realPath'>
  environment: Readonly<Record<string, string | undefined>>
  jvmFlags: Properties
  refuse?: Refuse
}

/** The state of one call of `resolveReferences`. */
interface Resolution extends Sources {
  /** The properties files read so far, by path. */
  files: Map<string, Properties>
}

interface Reference {
  text: string
  provider: string
  path: string
  key: string
}

interface Provider {
  /** The parameter that limits what the provider may read. */
  allowListName: string
  /** Rejects with an Error whose message says why the reference has no value. */
  lookUp(reference: Reference, allowList: string | undefined, sources: Resolution): Promise<string>
  /** The file that a reference names, if the provider reads files. */
  fileOf?(reference: Reference): string
}

export const providersKey = 'config.providers'
/** The system property that limits the classes of providers. */
export const allowedProvidersFlag = 'org.apache.kafka.automatic.config.providers'

const maxFileBytes = 16 * 1024 * 1024
/** The closing brace is optional, so that the search takes linear time even if no brace follows. */
const placeholder = /\$\{([^}]*)(\}?)/g

const classOf = (kind: string) => `org.apache.kafka.common.config.provider.${kind}ConfigProvider`
const providers = new Map<string, Provider>([
  [
    classOf('File'),
    { allowListName: 'allowed.paths', lookUp: lookUpInFile, fileOf: ({ path }) => resolve(path) },
  ],
  [
    classOf('Directory'),
    {
      allowListName: 'allowed.paths',
      lookUp: lookUpInDirectory,
      fileOf: ({ path, key }) => resolve(path, key),
    },
  ],
  [classOf('EnvVar'), { allowListName: 'allowlist.pattern', lookUp: lookUpInEnvironment }],
])

/** Whether a key configures the providers themselves. */
export function isProviderKey(key: string): boolean {
  return /^config\.providers(\..+\.(class|param\.(allowed\.paths|allowlist\.pattern)))?$/.test(key)
}

/** Finds the references in a value. `listed` is the value of `config.providers`. */
export function referencesIn(value: string, listed: string | undefined): Reference[] {
  const names = splitList(listed ?? '')
  return [...value.matchAll(placeholder)].flatMap(([text, content, brace]) => {
    const [provider, ...parts] = content!.split(':')
    if (brace === '' || parts.length === 0 || !names.includes(provider!)) return []
    const path = parts.length > 1 ? parts.shift()! : ''
    return { text, provider: provider!, path, key: parts.join(':') }
  })
}

/** Returns the properties with all references replaced. Rejects with a ConfigError. */
export async function resolveReferences(
  properties: Properties,
  sources: Sources,
): Promise<Map<string, Property>> {
  const result = new Map(properties)
  const resolution: Resolution = { ...sources, files: new Map() }
  for (const [key, { value, where }] of properties) {
    const resolved = new Map<string, string>()
    for (const reference of referencesIn(value, properties.get(providersKey)?.value))
      resolved.set(reference.text, await lookUp(reference, { key, where }, properties, resolution))
    if (resolved.size > 0)
      result.set(key, {
        value: value.replace(placeholder, text => resolved.get(text) ?? text),
        where,
        resolved,
      })
  }
  return result
}

async function lookUp(
  reference: Reference,
  setting: { key: string; where: string },
  properties: Properties,
  sources: Resolution,
): Promise<string> {
  const refusal = (reason: string, fix: string) =>
    new ConfigError({ ...setting, problem: `refers to ${reference.text}, but ${reason}`, fix })
  const prefix = `${providersKey}.${reference.provider}`
  const className = properties.get(`${prefix}.class`)?.value.trim() ?? ''
  const provider = providers.get(className)
  if (provider === undefined)
    throw refusal(
      className === '' ? `${prefix}.class is missing` : `${className} is Java code, which cannot run here`,
      `set ${prefix}.class to one of ${[...providers.keys()].join(', ')}`,
    )
  const allowed = sources.jvmFlags.get(allowedProvidersFlag)
  if (allowed !== undefined && !splitList(allowed.value).includes(className))
    throw refusal(
      `-D${allowedProvidersFlag} does not allow ${className}`,
      `add the class in ${allowed.where}`,
    )
  const allowListKey = `${prefix}.param.${provider.allowListName}`
  const allowList = properties.get(allowListKey)?.value.trim()
  let value: string
  let target: string | null
  try {
    value = await provider.lookUp(reference, allowList, sources)
    const file = provider.fileOf?.(reference)
    target = file && allowList ? await targetOutside(file, splitList(allowList), sources.disk) : null
  } catch (error) {
    const alternative = allowList === undefined ? '' : ` or ${allowListKey}`
    throw refusal((error as Error).message, `provide the value, or correct the reference${alternative}`)
  }
  const { refuse = stopStart } = sources
  if (target !== null)
    refuse(
      refusal(
        `a symbolic link leads out of ${allowListKey}, to ${target}`,
        'remove the link, or allow its target',
      ),
    )
  return value
}

async function lookUpInFile(
  { path, key }: Reference,
  allowList: string | undefined,
  { disk, files }: Resolution,
) {
  const file = allowedPath(path, allowList)
  if (!files.has(file)) files.set(file, parseProperties(await readBounded(disk, file), path))
  const found = files.get(file)!.get(key)
  if (found === undefined) throw new Error(`${path} has no key ${key}`)
  return found.value
}

async function lookUpInDirectory({ path, key }: Reference, allowList: string | undefined, { disk }: Sources) {
  if (key !== basename(key)) throw new Error(`${key} is not the name of a file directly in ${path}`)
  const text = decodeText(await readBounded(disk, join(allowedPath(path, allowList), key)))
  // Editors and `echo` end a file with a line break. Inside a JAAS entry, it would become part of the password.
  return text.replace(/\r?\n$/, '')
}

async function lookUpInEnvironment(
  { path, key }: Reference,
  pattern: string | undefined,
  { environment }: Sources,
) {
  if (path !== '') throw new Error('a reference to an environment variable takes no path')
  if (pattern !== undefined && !javaPattern(pattern, 'whole').test(key))
    throw new Error(`${key} does not match allowlist.pattern`)
  const value = environment[key]
  if (typeof value !== 'string') throw new Error(`the environment variable ${key} is not set`)
  return value
}

/** Returns the path to read, or throws if it is outside `allowed.paths`. An empty list allows every path. */
function allowedPath(path: string, allowList: string | undefined): string {
  if (path === '') throw new Error('the reference lacks a path or a key')
  if (!allowList) return path
  const roots = splitList(allowList)
  if (!roots.every(root => isAbsolute(root))) throw new Error('allowed.paths has a path that is not absolute')
  if (!isAbsolute(path) || !roots.some(root => isInside(root, path)))
    throw new Error(`${path} is outside allowed.paths`)
  return resolve(path)
}

/** Returns the real path of a file if symbolic links lead it out of all `roots`, which may be links themselves. */
async function targetOutside(
  file: string,
  roots: readonly string[],
  disk: Sources['disk'],
): Promise<string | null> {
  if (disk.realPath === undefined) return null
  const target = await disk.realPath(file)
  for (const root of roots) {
    // A root that is missing or closed to this process cannot contain a file that it has just read.
    const realRoot = await disk.realPath(root).catch(() => root)
    if (isInside(realRoot, target)) return null
  }
  return target
}

function isInside(root: string, path: string): boolean {
  const rest = relative(root, path)
  return !isAbsolute(rest) && rest.split(sep)[0] !== '..'
}

async function readBounded(disk: Sources['disk'], path: string): Promise<Buffer> {
  const found = await disk.stat(path)
  if (found === null) throw new Error(`${path} does not exist`)
  if (found.isDirectory) throw new Error(`${path} is a directory`)
  if (found.sizeBytes > maxFileBytes) throw new Error(`${path} is larger than ${maxFileBytes} bytes`)
  // Devices such as /dev/zero report the size 0, and never end.
  return found.sizeBytes === 0 ? Buffer.alloc(0) : disk.readFile(path)
}
