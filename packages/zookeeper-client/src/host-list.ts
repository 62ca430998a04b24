import type { Address, Random } from '@vivarium/platform'
import { splitList } from '@vivarium/platform/internal/base'
import { pathProblem } from '@vivarium/zookeeper-protocol'

const defaultPort = 2181

/** The parts of a connect string. */
export interface ConnectString {
  hosts: Address[]
  /** The client's root, such as `/kafka`; empty for the real root. */
  chroot: string
}

/**
 * Splits a connect string into its server addresses and its chroot.
 *
 * @throws {Error} If the string contains no server, an invalid address or an invalid chroot.
 * @example const { hosts, chroot } = parseConnectString('zk1:2181,zk2,[::1]:2183/kafka')
 */
export function parseConnectString(text: string): ConnectString {
  const slash = text.indexOf('/')
  const chroot = slash === -1 ? '' : text.slice(slash).replace(/^\/$/, '')
  if (chroot !== '') {
    const problem = pathProblem(chroot)
    if (problem !== null) throw new Error(`the chroot of the connect string ${text} is invalid: ${problem}`)
  }
  // Semicolons are accepted as separators, too.
  const hosts = splitList(text.split('/')[0], /[,;]/).map(entry => parseHost(entry, text))
  if (hosts.length === 0)
    throw new Error(`the connect string "${text}" names no server (host:port,host:port…)`)
  return { hosts, chroot }
}

function parseHost(entry: string, whole: string): Address {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d{1,5}))?$/.exec(entry)
  const port = match?.[3] === undefined ? defaultPort : Number(match[3])
  if (match === null || port < 1 || port > 65_535) {
    throw new Error(`"${entry}" in the connect string ${whole} is not host:port`)
  }
  return { host: (match[1] ?? match[2])!, port }
}

/** Returns the values in random order, so that clients spread over all servers. */
export function shuffled<T>(values: readonly T[], random: Random): T[] {
  const result = [...values]
  for (let i = result.length - 1; i > 0; i--) {
    const j = random.below(i + 1)
    const swapped = result[i]!
    result[i] = result[j]!
    result[j] = swapped
  }
  return result
}
