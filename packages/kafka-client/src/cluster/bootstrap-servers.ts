import { parseAddress } from '@vivarium/platform'
import { KafkaError } from '../common/errors.ts'
import type { Address } from './connection.ts'

const example = "such as 'localhost:9092'"

/**
 * Parses broker addresses, given as an array or as a string separated by commas or semicolons. IPv6 addresses
 * need brackets, such as `[::1]:9092`.
 */
export function parseBootstrapServers(options: { bootstrapServers: string | readonly string[] }): Address[] {
  const { bootstrapServers: servers } = options ?? {}
  if (typeof servers !== 'string' && !Array.isArray(servers)) {
    const hint = 'brokers' in (options ?? {}) ? '; `brokers` is its name in kafkajs' : ''
    const problem = servers === undefined ? 'is missing' : `is ${servers}`
    throw new KafkaError(
      `the option bootstrapServers ${problem}: give some brokers' addresses, ${example}${hint}`,
    )
  }
  const entries = [servers].flat().flatMap(some => `${some}`.split(/[,;]/).map(entry => entry.trim()))
  const addresses = entries.filter(entry => entry !== '').map(brokerAddress)
  if (addresses.length === 0)
    throw new KafkaError(`no broker is named: give bootstrapServers host:port, ${example}`)
  return addresses
}

function brokerAddress(entry: string): Address {
  const address = parseAddress(entry)
  if (!address?.host || address.port === 0)
    throw new KafkaError(`'${entry}' is not a valid broker address; it takes host:port`)
  return address
}
