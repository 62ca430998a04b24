// Prepares the dynamic configuration of a broker that is not running, for `kafka-configs --zookeeper`.
import { type Random, readConfig } from '@vivarium/platform'
import { brokerKeys } from './keys.ts'
import { declarationOf, dynamicValueProblem, passwordEncryption } from './live-settings.ts'
import { encodePassword } from './password-encoder.ts'

const encoderPrefix = 'password.encoder.'

/**
 * Returns the entries to store, or the reason why one is invalid. The `password.encoder.…` entries are not stored:
 * they stand in for the broker's own, and encrypt the passwords.
 */
export function brokerConfigToStore(
  given: ReadonlyMap<string, string>,
  { isShared }: { isShared: boolean },
  random: Random,
): Map<string, string> | string {
  const ofEncoder = [...given].filter(([name]) => name.startsWith(encoderPrefix))
  const properties = new Map(ofEncoder.map(([name, value]) => [name, { value, where: '--add-config' }]))
  const encryption = passwordEncryption(readConfig(brokerKeys, properties).values)
  const stored = new Map<string, string>()
  for (const [name, text] of given) {
    if (name.startsWith(encoderPrefix)) continue
    const problem = dynamicValueProblem(name, text, isShared)
    if (problem !== null) return problem
    if (declarationOf(name)?.type !== 'password') stored.set(name, text)
    else if (encryption !== null) stored.set(name, encodePassword(text, encryption, random))
    else return `${name} must be encrypted: add the broker’s password.encoder.secret=… to --add-config`
  }
  return stored
}
