import { checkNumbers } from '../common/checks.ts'
import type { OptionNames } from '../common/options.ts'
import type { ReaderOptions } from './partition-reader.ts'

/** Sizes of fetches, named like the settings of Java's consumer. */
export interface FetchOptions {
  /** Brokers wait until they have this many bytes, or until `fetchMaxWaitMs` is over. Default: 1. */
  fetchMinBytes?: number
  /** Default: 250. */
  fetchMaxWaitMs?: number
  /** Most bytes in one response. Fetching also stops while this many wait for the program. Default: 50 MiB. */
  fetchMaxBytes?: number
  /** The same for each partition. A larger batch is still read. Default: 1 MiB. */
  maxPartitionFetchBytes?: number
}

export const fetchOptionNames: OptionNames<FetchOptions> = {
  fetchMinBytes: true,
  fetchMaxWaitMs: true,
  fetchMaxBytes: true,
  maxPartitionFetchBytes: true,
}

/** Checks the options, and converts them for a `PartitionReader`. */
export function readerOptionsOf(options: FetchOptions): ReaderOptions {
  checkNumbers(options, { fetchMinBytes: 1, fetchMaxWaitMs: 1, fetchMaxBytes: 1, maxPartitionFetchBytes: 1 })
  const asInt32 = (value: number | undefined) =>
    value === undefined ? undefined : Math.min(Math.ceil(value), 2 ** 31 - 1)
  return {
    minBytes: asInt32(options.fetchMinBytes),
    maxWaitMs: asInt32(options.fetchMaxWaitMs),
    maxBytes: asInt32(options.fetchMaxBytes),
    maxPartitionBytes: asInt32(options.maxPartitionFetchBytes),
  }
}
