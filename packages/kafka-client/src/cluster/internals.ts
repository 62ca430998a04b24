import { describe } from '../common/checks.ts'
import type { ClientLog } from '../common/client-log.ts'
import type { Codecs } from '../common/codecs.ts'
import { KafkaError } from '../common/errors.ts'
import { unknownOptions } from '../common/options.ts'
import { checkProtections, type Protections } from './cluster-options.ts'
import type { ConnectionPool } from './connection-pool.ts'
import type { KnownTopics } from './known-topics.ts'

/** The parts of a `Cluster` that the classes of this package need, and programs do not. */
interface Internals {
  readonly log: ClientLog
  readonly pool: ConnectionPool
  readonly topics: KnownTopics
  readonly protections: Protections
  readonly codecs: Codecs | undefined
}

type AnyCluster = { readonly clientId: string }

const all = new WeakMap<AnyCluster, Internals>()

export function setInternals(cluster: AnyCluster, internals: Internals): void {
  all.set(cluster, internals)
}

export function internalsOf(cluster: AnyCluster): Internals {
  const internals = all.get(cluster)
  if (internals === undefined)
    throw new KafkaError(`the first argument is ${describe(cluster)}; it takes a Cluster`)
  return internals
}

export function logOf(cluster: AnyCluster): ClientLog {
  return internalsOf(cluster).log
}

/**
 * Logs a warning for each option that `subject` does not support. Throws if an unknown option asks for TLS or
 * authentication, but the cluster's connections lack that protection.
 */
export function checkOptionNames(cluster: AnyCluster, subject: string, options: object, known: object): void {
  const { log, protections } = internalsOf(cluster)
  checkProtections(options, known, protections)
  for (const warning of unknownOptions(subject, options, known)) log.warn(warning)
}
