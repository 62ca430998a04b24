import { type Address, backoff, type Clock, type Network, sleep } from '@vivarium/platform'
import { nullOnFailure } from '@vivarium/platform/internal/base'
import { fourLetterWord } from './four-letter-word.ts'

const retries = { initialMs: 100, maxMs: 10_000 }
const timeoutMs = 1_000

/**
 * Searches for a read-write server while the client is connected to a read-only server. Polls `hosts` with
 * exponential backoff until a server accepts writes. Returns a function that stops the search.
 */
export function searchQuorum(
  hosts: readonly Address[],
  { network, clock }: { network: Network; clock: Clock },
  found: (host: Address) => void,
): () => void {
  const stopping = new AbortController()
  const { signal } = stopping
  // A server answers `isro` with `rw` if it accepts writes. Ignore errors, because the loop below asks every
  // server again.
  const ask = (host: Address) =>
    fourLetterWord(host, 'isro', { network, clock, timeoutMs }).catch(nullOnFailure)
  const search = async () => {
    for (let round = 0; ; round++) {
      await sleep(clock, backoff(retries, round), signal)
      if (signal.aborted) return
      const answers = await Promise.all(hosts.map(ask))
      const host = hosts[answers.findIndex(answer => answer?.trim() === 'rw')]
      if (host !== undefined && !signal.aborted) return found(host)
    }
  }
  if (hosts.length > 0) void search()
  return () => stopping.abort()
}
