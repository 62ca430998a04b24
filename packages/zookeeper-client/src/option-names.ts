import { nearest } from '@vivarium/platform'
import { describe } from './arguments.ts'
import type { ClientLog } from './client-log.ts'

/** Lists every option of `T`. The type checker keeps the list complete. */
export type OptionNames<T> = Readonly<Record<keyof T, true>>

/**
 * An option of this client, together with its names in other ZooKeeper clients. Used for "did you mean"
 * hints.
 */
interface Counterpart {
  option: string
  /** The option with an example value, if its name alone does not show how to use it. */
  usage?: string
  /**
   * Wrong names that users are likely to try for this option, as a space-separated list of lower-case words.
   */
  guesses: string
  curator?: string
  nodeClient?: string
}

const counterparts: readonly Counterpart[] = [
  {
    option: 'mode',
    usage: "mode: 'ephemeral'",
    guesses: 'ephemeral isephemeral',
    curator: 'withMode(CreateMode.EPHEMERAL)',
    nodeClient: 'CreateMode.EPHEMERAL',
  },
  {
    option: 'mode',
    usage: "mode: 'persistent-sequential' or 'ephemeral-sequential'",
    guesses: 'sequential issequential sequence',
    curator: 'withMode(CreateMode.PERSISTENT_SEQUENTIAL)',
    nodeClient: 'CreateMode.PERSISTENT_SEQUENTIAL',
  },
  {
    option: 'mode',
    guesses: 'createmode withmode flags flag type persistent container',
    curator: 'withMode',
    nodeClient: 'CreateMode',
  },
  {
    option: 'parents',
    usage: 'parents: true',
    guesses:
      'recursive makepath mkdirp createparents creatingparentsifneeded creatingparentcontainersifneeded',
    curator: 'creatingParentsIfNeeded',
    nodeClient: 'mkdirp',
  },
  { option: 'acl', guesses: 'acls withacl', curator: 'withACL', nodeClient: 'acls' },
  { option: 'ttlMs', guesses: 'ttl withttl', curator: 'withTtl' },
  {
    option: 'watch',
    guesses: 'watcher watched usingwatcher listener',
    curator: 'usingWatcher',
    nodeClient: 'watcher',
  },
  {
    option: 'connect',
    guesses: 'connectstring connectionstring hosts servers namespace chroot',
    curator: 'connectString',
    nodeClient: 'connectionString',
  },
  {
    option: 'sessionTimeoutMs',
    guesses: 'sessiontimeout',
    curator: 'sessionTimeoutMs',
    nodeClient: 'sessionTimeout',
  },
  { option: 'timeoutMs', guesses: 'timeout maxwait maxwaitms waitms' },
  {
    option: 'connect',
    usage: 'timeoutMs of ZooKeeper.connect',
    guesses: 'timeout connecttimeout connecttimeoutms connectiontimeout connectiontimeoutms',
    curator: 'connectionTimeoutMs',
  },
  { option: 'readOnly', guesses: 'canbereadonly', curator: 'canBeReadOnly' },
  { option: 'auth', guesses: 'authorization authinfo', curator: 'authorization', nodeClient: 'addAuthInfo' },
  { option: 'maxRequestBytes', guesses: 'jutemaxbuffer maxbuffer' },
  { option: 'signal', guesses: 'abortsignal' },
  { option: 'address', guesses: 'host hostname ip' },
]

/**
 * Logs a warning for each unknown option, or if `options` is not an object. `subject` is the name of the
 * function that was called.
 */
export function warnOfUnknownOptions(log: ClientLog, subject: string, options: unknown, known: object): void {
  if (options === undefined) return
  if (options === null) throw new TypeError(`the options of ${subject} are null; pass an object, or nothing`)
  if (typeof options !== 'object' || Array.isArray(options) || options instanceof AbortSignal) {
    const names = Object.keys(known).join(', ')
    const promise = typeof options === 'function' ? '; it returns a promise, and takes no callback' : ''
    return log.warnOnce(
      `${subject} ignores ${describe(options)} in the place of its options, which are an object: { ${names} }${promise}`,
    )
  }
  for (const name in options) {
    if (Object.hasOwn(known, name) || Reflect.get(options, name) === undefined) continue
    log.warnOnce(`${subject} has no option ${name} and ignores it${hintFor(name, known)}`)
  }
}

function hintFor(name: string, known: object): string {
  const letters = name.toLowerCase().replace(/[^a-z]/g, '')
  const counterpart = counterparts.find(
    ({ option, guesses }) => Object.hasOwn(known, option) && guesses.split(' ').includes(letters),
  )
  if (counterpart === undefined) {
    const meant = nearest(name, Object.keys(known))
    return meant === null ? '' : `; did you mean ${meant}?`
  }
  const { option, usage = option, curator, nodeClient } = counterpart
  const elsewhere = [
    ...(curator === undefined ? [] : [`${curator} in Curator`]),
    ...(nodeClient === undefined ? [] : [`${nodeClient} in node-zookeeper-client`]),
  ]
  return `; did you mean ${usage}?${elsewhere.length === 0 ? '' : ` That is ${elsewhere.join(', and ')}.`}`
}

/**
 * Throws if an unknown option looks like an attempt to enable TLS or authentication. Ignoring that option
 * would silently leave the connection unprotected.
 */
export function refuseMissingProtection(
  options: { tls?: unknown; sasl?: unknown; auth?: unknown; kerberos?: unknown },
  known: object,
): void {
  const authenticates = Boolean(options.sasl || options.auth || options.kerberos)
  for (const [name, value] of Object.entries(options)) {
    if (!value || Object.hasOwn(known, name)) continue
    if (!options.tls && /^(use|enable)?(ssl|tls|tsl)|secure$|^(ca|cert)$/i.test(name))
      throw new TypeError(
        `the unknown option ${name} asks for TLS, but the connection would be unencrypted: use the tls option`,
      )
    if (
      !authenticates &&
      /^(sasl|user|password|credentials|kerberos|krb|gssapi|keytab|principal)/i.test(name)
    )
      throw new TypeError(
        `the unknown option ${name} asks for authentication, but the client would not authenticate: use the sasl or auth option`,
      )
  }
}
