// Validates the arguments that applications pass to the client. A value of the wrong type causes a TypeError
// that names the argument and the fix. An invalid path causes BADARGUMENTS, the same error that a server
// would return.
import { inspect } from 'node:util'
import { type Acl, errorCode, pathProblem, ZooKeeperError } from '@vivarium/zookeeper-protocol'

/**
 * Describes a value for an error message. The content of an object is omitted, because it may be large or
 * secret.
 */
export function describe(value: unknown): string {
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object' || value === null) return inspect(value, { maxStringLength: 40 })
  if (Array.isArray(value)) return 'an array'
  if (value instanceof Promise) return 'a promise that lacks its await'
  if (value instanceof AbortSignal) return 'an AbortSignal'
  return 'an object'
}

/**
 * Throws if the path is invalid. The path of a sequential znode may end with a slash, in which case the
 * znode's name is just the sequence number.
 */
export function checkPath(path: string, { isSequential = false } = {}): void {
  if (typeof path !== 'string')
    throw new TypeError(`the path is ${describe(path)}; it takes a string such as '/app/config'`)
  const problem = pathProblem(isSequential ? `${path}1` : path)
  if (problem !== null) throw new ZooKeeperError(errorCode.BADARGUMENTS, path, { detail: problem })
}

/** Converts the data of a znode to bytes, without copying them. */
export function bytesOf(data: Uint8Array | string | null, path: string): Buffer | null {
  if (data === null || Buffer.isBuffer(data)) return data
  if (typeof data === 'string') return Buffer.from(data)
  if (ArrayBuffer.isView(data)) return Buffer.from(data.buffer, data.byteOffset, data.byteLength)
  throw new TypeError(
    `the data for ${path} is ${describe(data)}; it takes a string, a Buffer or null. Use JSON.stringify for other values, and pass options after the data`,
  )
}

export function checkVersion(version: number, path: string): void {
  if (typeof version === 'number' && version === (version | 0)) return
  throw new TypeError(
    `the version for ${path} is ${describe(version)}; it takes a whole number such as stat.version, or -1 for any version. That is withVersion in Curator, and version in node-zookeeper-client`,
  )
}

export function checkAcl(acl: readonly Acl[], path: string): void {
  const isEntry = (entry: Acl) =>
    Number.isInteger(entry?.perms) && typeof entry.id === 'object' && entry.id?.scheme !== undefined
  if (Array.isArray(acl) && acl.every(isEntry)) return
  throw new TypeError(
    `the acl for ${path} takes a list such as [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]. In node-zookeeper-client, perms is called permission`,
  )
}

export function checkListener(listener: unknown, name: string): void {
  if (typeof listener !== 'function')
    throw new TypeError(`${name} is ${describe(listener)}; it takes a function`)
}

export function checkChoice(value: unknown, choices: readonly string[], name: string, hint = ''): void {
  if (typeof value === 'string' && choices.includes(value)) return
  const list = choices.map(choice => `'${choice}'`).join(', ')
  throw new TypeError(`${name} is ${describe(value)}; it takes one of ${list}${hint}`)
}

/** Throws unless the value is a number of at least `min`. */
export function checkNumber(value: unknown, min: number, name: string): void {
  if (typeof value === 'number' && value >= min) return
  throw new TypeError(`${name} is ${describe(value)}; it takes a number of at least ${min}`)
}

/** Throws unless the value is text that can name a znode. */
export function checkName(value: unknown, name: string): void {
  // Numbers, such as process ids, are accepted as names too.
  if (typeof value === 'number' || (typeof value === 'string' && value !== '')) return
  throw new TypeError(`${name} is ${describe(value)}; it takes a string that is not empty`)
}
