import type { Property } from '@vivarium/platform'
import { isMemberKey } from './members/configuration.ts'

type Properties = ReadonlyMap<string, Property>

/** System properties of Apache's client. Hosts often pass the same flags to their clients and their servers. */
const clientKey =
  /^zookeeper\.(server\.(principal|realm)|sasl\.client(config|\.username|\.canonicalize\.hostname)?|clientCnxnSocket|client\.secure|request\.timeout|disableAutoWatchReset|shuffleDnsResponse)$/
const memberPrefix = /^(server|group|weight)(\.|$)/

/**
 * Merges `zoo.cfg` with the JVM's flags, and removes the prefix `zookeeper.` from the keys. The file takes
 * precedence over the flags. Properties that are meant for other programs cause warnings.
 */
export function ownProperties(
  file: Properties,
  flags: Properties,
): { properties: Properties; warnings: string[] } {
  const properties = new Map<string, Property>()
  const warnings: string[] = []
  for (const source of [flags, file])
    for (const [key, property] of source) {
      const name = key.replace(/^zookeeper\./, '')
      // A key that begins like a member's key but is not valid is an error in the file, where it must be a
      // typo. As a JVM flag, such as `-Dgroup.id`, the key belongs to another program.
      const isForeign = source === flags && memberPrefix.test(name) && !isMemberKey(name)
      if (clientKey.test(key)) warnings.push(`${property.where}: ${key} has no effect: it is for clients`)
      else if (isForeign) warnings.push(`${property.where}: ${key} is unknown and has no effect`)
      else properties.set(name, property)
    }
  return { properties, warnings }
}
