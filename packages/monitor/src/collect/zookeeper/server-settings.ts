import type { Address, Clock, Network } from '@vivarium/platform'
import { nullOnFailure } from '@vivarium/platform/internal/base'
import { fourLetterWord, type TlsOptions } from '@vivarium/zookeeper-client'
import type { ServerSettings } from '../../records.ts'

/** Settings change rarely, and a server reads the sizes of its folders to answer `conf`. */
const refreshIntervalMs = 60_000
const timeoutMs = 2_000

/** Asks ZooKeeper servers for the settings that must be the same on all. */
export class SettingsReader {
  readonly #world: { network: Network; clock: Clock; timeoutMs: number; tls?: TlsOptions | undefined }
  readonly #known = new Map<string, { settings: ServerSettings | null; readMs: number }>()

  constructor(world: { network: Network; clock: Clock; tls?: TlsOptions | undefined }) {
    this.#world = { ...world, timeoutMs }
  }

  /** null if the server does not respond, or does not allow `conf`. */
  async of(address: Address): Promise<ServerSettings | null> {
    const nowMs = this.#world.clock.monotonicMs()
    const key = `${address.host}:${address.port}`
    const known = this.#known.get(key)
    if (known !== undefined && nowMs - known.readMs < refreshIntervalMs) return known.settings
    // A server whose disk hangs cannot answer, but that is when its `dataLogDir` is needed.
    const answer = await fourLetterWord(address, 'conf', this.#world).catch(nullOnFailure)
    const settings = answer === null ? (known?.settings ?? null) : readSettings(answer)
    this.#known.set(key, { settings, readMs: nowMs })
    return settings
  }
}

/** Parses the response to `conf`. null if it has no settings. */
export function readSettings(text: string): ServerSettings | null {
  const tickTime = /^tickTime=(\d+)$/m.exec(text)?.[1]
  if (tickTime === undefined) return null
  const members = [...text.matchAll(/^server\.(\d+)=(.*)$/gm)]
    .map(([, id, rest]) => ({ id: Number(id), isObserver: rest!.includes(':observer') }))
    .sort((a, b) => a.id - b.id)
  const observers = members.filter(({ isObserver }) => isObserver).map(({ id }) => id)
  const dataDir = /^dataDir=(.+)$/m.exec(text)?.[1]
  const dataLogDir = /^dataLogDir=(.+)$/m.exec(text)?.[1]
  const maxClientCnxns = Number(/^maxClientCnxns=(\d+)$/m.exec(text)?.[1])
  return {
    tickTime: Number(tickTime),
    voters: members.filter(({ isObserver }) => !isObserver).map(({ id }) => id),
    ...(dataDir && { dataDir }),
    ...(dataLogDir && { dataLogDir }),
    ...(observers.length > 0 && { observers }),
    ...(maxClientCnxns > 0 && { maxClientCnxns }),
  }
}
