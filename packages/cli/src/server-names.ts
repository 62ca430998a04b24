// All commands use the same names as the monitor and the dashboard: `broker-1` for a broker, and `server-1`
// for a ZooKeeper server.
import { existsSync } from 'node:fs'
import { nearest } from '@vivarium/platform'
import { type Options, UsageError } from './tool/options.ts'
import type { Output } from './tool/output.ts'
import { ToolError } from './tool/tool-error.ts'

/**
 * Resolves the user's `word` to one of `names`. A bare number such as `2` matches `broker-2` or `server-2`.
 * Throws a UsageError if both of these names exist. Throws a ToolError with `exitCode` if nothing matches.
 */
export function resolveName(word: string, names: readonly string[], what: string, exitCode = 1): string {
  if (names.includes(word)) return word
  const [name, other] = [`broker-${word}`, `server-${word}`].filter(candidate => names.includes(candidate))
  if (other !== undefined) throw new UsageError(`${word} is ambiguous: write ${name} or ${other}`)
  if (name !== undefined) return name
  const near = nearest(word, names)
  const hint = near === null ? `Choose one of: ${names.join(', ')}.` : `Did you mean ${near}?`
  throw new ToolError(`There is no ${what} ${word}. ${hint}`, exitCode)
}

/**
 * Parses `broker-3` or `3` into a broker id. Use this for arguments that can only be brokers, where a bare
 * number is unambiguous.
 */
export function brokerIdOf(word: string): number {
  const id = /^(?:broker-)?(\d{1,9})$/.exec(word)?.[1]
  if (id === undefined) throw new UsageError(`${word} is not a broker id. Write for example broker-3, or 3`)
  return Number(id)
}

/**
 * Whether a positional argument is `host:port`, a list of such addresses, or a connect string with a chroot.
 */
function isAddress(word: string): boolean {
  return /^(\w+:\/\/)?(\[[^\]]+\]|[\w.-]+):\d{1,5}([,/]|$)/.test(word)
}

/**
 * Decides whether a positional address stands for `--bootstrap-server` or for `--zookeeper`. Probing the
 * server would leave an error in a broker's log, so the decision is made from the address alone. The address
 * means ZooKeeper if it has a chroot, or a port from 2181 to 2189 or from 2281 to 2289. These ports also
 * count with one extra leading digit, as in 22181.
 */
function optionOfAddress(word: string): 'bootstrap-server' | 'zookeeper' {
  return /:\d?2[12]8[1-9]([,/]|$)|:\d+\//.test(word) ? 'zookeeper' : 'bootstrap-server'
}

/**
 * Converts positional addresses into `--bootstrap-server` and `--zookeeper` options, and tells the user how
 * each address was interpreted. Other positional arguments are kept.
 */
export function withAddresses<Name extends string>(
  options: Options<Name | 'bootstrap-server' | 'zookeeper'>,
  out: Output,
): Options<Name | 'bootstrap-server' | 'zookeeper'> {
  const addresses = options.words.filter(word => isAddress(word) && !existsSync(word))
  const added = new Map<string, string[]>()
  for (const [name, list] of Map.groupBy(addresses, optionOfAddress)) {
    if (options.has(name)) throw new UsageError(`Only one of ${list[0]} and --${name} can be given`)
    added.set(name, [list.join(',')])
    const [kind, other] = name === 'zookeeper' ? ['ZooKeeper', 'bootstrap-server'] : ['Kafka', 'zookeeper']
    out.notice(`Taking ${list.join(', ')} for ${kind}. If that is wrong, use --${other}.`)
  }
  return options.with(
    added,
    options.words.filter(word => !addresses.includes(word)),
  )
}
