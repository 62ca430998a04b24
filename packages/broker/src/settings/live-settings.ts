import type { ConfigKey } from '@vivarium/platform'
import type { BrokerSettings, StoredSettings } from '../settings.ts'
import { configText } from './config-values.ts'
import { brokenRules } from './contradictions.ts'
import { type BrokerValues, brokerKeys } from './keys.ts'
import { keyStoreKeys, liveListenerKey } from './listener-keys.ts'
import { decodePassword, type PasswordEncryption } from './password-encoder.ts'
import { isResolvedSecret, referenceProblem, withoutReferences } from './references.ts'

const keys: Readonly<Record<string, ConfigKey<unknown>>> = brokerKeys

/** The declaration of a broker's setting, also of one that is for a single listener. */
export function declarationOf(name: string): ConfigKey<unknown> | undefined {
  return keys[name] ?? liveListenerKey(name)?.declaration
}

/** Whether the setting is dynamic, that is, can be changed at runtime. */
export function isLive(name: string): boolean {
  if (liveListenerKey(name) !== null) return true
  return keys[name]?.dynamic !== undefined && !keyStoreKeys.includes(name)
}

/** How to encrypt passwords for ZooKeeper; null if `password.encoder.secret` is not set. */
export function passwordEncryption(values: BrokerValues): PasswordEncryption | null {
  const secret = values['password.encoder.secret']
  if (secret === null) return null
  return {
    secret,
    keyFactory: values['password.encoder.keyfactory.algorithm'] ?? 'PBKDF2WithHmacSHA512',
    cipher: values['password.encoder.cipher.algorithm'],
    keyBits: values['password.encoder.key.length'],
    iterations: values['password.encoder.iterations'],
  }
}

/**
 * Decrypts the passwords in this broker's dynamic configuration. A password that cannot be decrypted is
 * omitted, and the reason is appended to `notes`.
 */
export function decodePasswords(
  texts: ReadonlyMap<string, string>,
  values: BrokerValues,
  notes: string[],
): ReadonlyMap<string, string> {
  const secrets = [values['password.encoder.secret'], values['password.encoder.old.secret']]
  const decoded = new Map<string, string>()
  for (const [name, text] of texts) {
    const isPassword = declarationOf(name)?.type === 'password'
    try {
      decoded.set(name, isPassword ? decodeWithAny(text, secrets) : text)
    } catch (error) {
      notes.push(`Ignoring ${name} in ZooKeeper: it ${(error as Error).message}`)
    }
  }
  return decoded
}

function decodeWithAny(text: string, secrets: readonly (string | null)[]): string {
  let problem: unknown = new Error('is encrypted, and password.encoder.secret is not set')
  for (const secret of secrets) {
    if (secret === null) continue
    try {
      return decodePassword(text, secret)
    } catch (error) {
      problem = error
    }
  }
  throw problem
}

/**
 * Applies the dynamic broker configuration (KIP-226). Per-broker values take precedence over cluster-wide
 * defaults, and both over `server.properties`. Returns warnings for the operator.
 */
export function applyDynamicConfig(settings: BrokerSettings, written: StoredSettings): string[] {
  const dropped: string[] = []
  const stored = withoutReferences(settings, written, dropped)
  const { values, notes } = valuesWith(settings, stored)
  notes.push(...dropped)
  for (const { keys: involved, problem } of brokenRules(values)) {
    const ignored = involved.filter(name => textsOf(stored, name).length > 0)
    for (const name of ignored) {
      notes.push(`Ignoring ${name}=${configText(values[name])} in ZooKeeper: it ${problem}`)
      Object.assign(values, { [name]: firstUsable(name, keys[name]!, given(settings, name), notes) })
    }
  }
  for (const [name, before] of Object.entries(settings.values)) {
    const value = values[name as keyof BrokerValues]
    if (String(value) === String(before)) continue
    notes.push(
      `${name} is now ${isResolvedSecret(settings, name, keys[name]!) ? '[hidden]' : configText(value)}`,
    )
  }
  // Change the object in place, because other parts of the broker refer to it.
  Object.assign(settings.values, values)
  for (const name of stored.own.keys())
    if (name.startsWith('listener.name.') && !isLive(name))
      notes.push(`${name} in ZooKeeper has no effect: set it in server.properties`)
  // A reference in a password becomes visible only after decryption.
  const own = decodePasswords(stored.own, settings.values, notes)
  settings.stored = withoutReferences(settings, { own, shared: stored.shared }, notes)
  return notes
}

/** The values if ZooKeeper holds `stored`, even if they contradict each other. */
function valuesWith(
  settings: BrokerSettings,
  stored: StoredSettings,
): { values: BrokerValues; notes: string[] } {
  const notes: string[] = []
  const values: Record<string, unknown> = { ...settings.values }
  for (const [name, key] of Object.entries(keys)) {
    const texts = textsOf(stored, name)
    if (!isLive(name)) {
      if (texts.length > 0) notes.push(`${name} in ZooKeeper has no effect: set it in server.properties`)
      continue
    }
    if (texts.length > 0 && key.unsupported !== undefined)
      notes.push(`${name} in ZooKeeper has no effect: ${key.unsupported}`)
    values[name] = firstUsable(name, key, [...texts, ...given(settings, name)], notes)
  }
  return { values: values as BrokerValues, notes }
}

/** A cluster-wide default is ignored for a setting that is per-broker only. */
function textsOf({ own, shared }: StoredSettings, name: string): string[] {
  const forAll = keys[name]!.dynamic === 'per-broker' ? undefined : shared.get(name)
  return [own.get(name), forAll].filter(text => text !== undefined)
}

function given(settings: BrokerSettings, name: string): string[] {
  const entry = settings.given.get(name)
  return entry === undefined ? [] : [entry.value]
}

function firstUsable(
  name: string,
  key: ConfigKey<unknown>,
  texts: readonly string[],
  notes: string[],
): unknown {
  for (const text of texts) {
    try {
      return key.parse(text.trim())
    } catch (error) {
      notes.push(`Ignoring ${name}=${text} in ZooKeeper: it ${(error as Error).message}`)
    }
  }
  return key.default
}

/**
 * Returns the reason why a dynamic configuration change is invalid, or null. Unknown keys are accepted,
 * because plugins may read them. `config` has all entries, and `changed` has the entries with a new value.
 * `isShared` is true for a cluster-wide change.
 */
export function liveConfigProblem(
  { config, changed }: Readonly<Record<'config' | 'changed', Readonly<Record<string, string>>>>,
  settings: BrokerSettings,
  isShared: boolean,
): string | null {
  for (const [name, text] of Object.entries(changed)) {
    const problem = referenceProblem(name, text, settings) ?? liveValueProblem(name, text, settings, isShared)
    if (problem !== null) return problem
  }
  const { stored } = settings
  const next = new Map(Object.entries(config))
  const before = brokenRules(valuesWith(settings, stored).values)
  const after = valuesWith(settings, isShared ? { ...stored, shared: next } : { ...stored, own: next }).values
  // A contradiction that existed before is not in effect, and must not prevent other changes.
  const broken = brokenRules(after).find(rule => !before.includes(rule))
  if (broken === undefined) return null
  const name = broken.keys.find(key => Object.hasOwn(changed, key)) ?? broken.keys[0]!
  return `Invalid value ${configText(after[name])} for configuration ${name}: it ${broken.problem}. Fix: ${broken.fix}`
}

function liveValueProblem(
  name: string,
  text: string,
  { values, listeners }: BrokerSettings,
  isShared: boolean,
): string | null {
  const problem = dynamicValueProblem(name, text, isShared)
  if (problem !== null) return problem
  const own = liveListenerKey(name)
  if (own !== null && !listeners.some(listener => listener.name.toLowerCase() === own.listener))
    return `${name} is for a listener that this broker does not have`
  if (declarationOf(name)?.type === 'password' && values['password.encoder.secret'] === null)
    return `${name} cannot be stored safely: set password.encoder.secret in server.properties and restart the broker`
  return null
}

/** Returns the reason why no broker could take this entry of a dynamic configuration, or null. */
export function dynamicValueProblem(name: string, text: string, isShared: boolean): string | null {
  const key = declarationOf(name)
  if (key === undefined && !name.startsWith('listener.name.')) return null
  if (keyStoreKeys.includes(name))
    return `${name} can only be updated per listener: use listener.name.<listener>.${name}`
  if (key === undefined || !isLive(name))
    return `${name} cannot be updated dynamically: set it in server.properties and restart the broker`
  if (isShared && key.dynamic === 'per-broker')
    return `${name} can only be updated per broker: specify a broker id`
  try {
    key.parse(text.trim())
    return null
  } catch (error) {
    return `Invalid value ${text} for configuration ${name}: it ${(error as Error).message}`
  }
}
