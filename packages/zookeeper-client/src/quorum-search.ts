import type { Address, Clock, Network, Timer } from '@vivarium/platform'
import { fourLetterWord } from './four-letter-word.ts'

const initialBackoffMs = 100
const maxBackoffMs = 10_000
const answerMs = 1_000

/** Looks for a read-write server while a client is connected to a read-only one that has lost its quorum. */
export class QuorumSearch {
  readonly #hosts: readonly Address[]
  readonly #network: Network
  readonly #clock: Clock
  readonly #found: (host: Address) => void
  #timer: Timer | null = null
  /** Incremented on each start and stop, so that late replies have no effect. */
  #round = 0

  constructor(hosts: readonly Address[], network: Network, clock: Clock, found: (host: Address) => void) {
    this.#hosts = hosts
    this.#network = network
    this.#clock = clock
    this.#found = found
  }

  /** Queries all servers except `current`, with exponential backoff, until one accepts writes. */
  start(current: Address): void {
    this.stop()
    const others = this.#hosts.filter(host => host !== current)
    if (others.length > 0) this.#askLater(others, initialBackoffMs, this.#round)
  }

  stop(): void {
    this.#round++
    this.#timer?.cancel()
    this.#timer = null
  }

  #askLater(hosts: readonly Address[], backoffMs: number, round: number): void {
    this.#timer = this.#clock.after(backoffMs, async () => {
      const answers = await Promise.all(hosts.map(host => this.#takesWrites(host)))
      if (round !== this.#round) return
      const host = hosts[answers.indexOf(true)]
      if (host === undefined) this.#askLater(hosts, Math.min(backoffMs * 2, maxBackoffMs), round)
      else this.#found(host)
    })
  }

  async #takesWrites(host: Address): Promise<boolean> {
    const options = { network: this.#network, clock: this.#clock, timeoutMs: answerMs }
    try {
      return (await fourLetterWord(host, 'isro', options)).trim() === 'rw'
    } catch {
      // The server is not responding. The next round retries it.
      return false
    }
  }
}
