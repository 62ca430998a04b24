import type { Address, Clock, Network } from '@vivarium/platform'
import { getOrInsert, reportIfBug } from '@vivarium/platform/internal/base'
import { fourLetterWord } from '@vivarium/zookeeper-client'
import type { Activity } from '../../records/activity.ts'
import { DumpedOwners } from './dumped-owners.ts'
import { mergeActivity, noActivity } from './merge-activity.ts'

export interface Asking {
  network: Network
  clock: Clock
  tls?: Parameters<typeof fourLetterWord>[2]['tls']
}

/** Begins the sentence in `missing` which says that `dump` has failed. */
export const ownersOfEphemerals = 'The owners of ephemeral znodes'

const timeoutMs = 2_000
/** A command that is not allowed, or whose answer is too large, is tried again after this time. */
const retryMs = 10 * 60_000
const maxRows = 100
const brokerRegistration = /\/brokers\/ids\/\d+$/
const connectionLine =
  /^ \/\[?(\S+?)\]?:\d+\[\d+\]\(queued=\d+,recved=(\d+),sent=\d+(?:,sid=(0x\w+))?(?:.*?,to=(\d+))?/gm

interface Connection {
  client: string
  received: number
  timeoutMs: number
}

/**
 * Works out a server's activity from the commands `cons` and `dump`, which need no session and which Apache's
 * servers have, too. Rates and ended sessions come from comparing an answer with the previous one.
 */
export class CommandActivity {
  readonly #address: Address
  readonly #asking: Asking
  readonly #failures = new Map<string, { untilMs: number; text: string }>()
  #connections = new Map<string, Connection>()
  readonly #owners = new DumpedOwners()
  #readMs: number | null = null

  constructor(address: Address, asking: Asking) {
    this.#address = address
    this.#asking = asking
  }

  /** Returns the client of a session, as of the last read. */
  clientOf(id: string): string | undefined {
    return this.#connections.get(id)?.client
  }

  /** `countExpired` returns how many sessions of the ensemble have expired since a time. */
  async read(countExpired: (sinceMs: number) => number = () => 0): Promise<Activity> {
    const [cons, dump] = await Promise.all([this.#ask('cons'), this.#ask('dump')])
    const nowMs = this.#asking.clock.monotonicMs()
    const seconds = Math.max(1, (nowMs - (this.#readMs ?? nowMs)) / 1000)
    const before = this.#connections
    this.#connections = new Map()
    const withoutSession: string[] = []
    for (const [, client, received, id, timeout] of cons?.matchAll(connectionLine) ?? [])
      if (id === undefined) withoutSession.push(client!)
      else
        this.#connections.set(id, {
          client: client!,
          received: Number(received),
          timeoutMs: Number(timeout ?? 0),
        })
    if (dump !== null) this.#owners.follow(ownedIn(dump), this.#connections, nowMs)
    this.#readMs = nowMs
    const sessions = Array.from(this.#connections, ([id, { client, received }]) => {
      const paths = this.#owners.pathsOf(id)
      const requests = Math.max(0, received - (before.get(id)?.received ?? received)) / seconds
      return {
        id,
        client,
        user: null,
        isConnected: true,
        requests,
        ephemerals: paths.length,
        watches: 0,
        path: paths[0] ?? null,
        isOwn: paths.slice(0, 2).some(path => brokerRegistration.test(path)),
      }
    })
    const idle = { requests: 0, bytes: 0, errors: 0, watches: 0 }
    const rowOf = (client: string, requests = 0, ephemerals = 0) => ({
      ...idle,
      client,
      connections: 1,
      requests,
      ephemerals,
      path: null,
    })
    const { clients, applications, ...sorted } = mergeActivity([
      {
        ...noActivity,
        sessions: sessions.map(({ isOwn: _, ...session }) => session),
        clients: [
          ...sessions.map(({ client, requests, ephemerals }) => rowOf(client, requests, ephemerals)),
          ...withoutSession.map(client => rowOf(client)),
        ],
        applications: sessions.map(({ client, requests, ephemerals, isOwn }) => ({
          ...rowOf(isOwn ? '' : client, requests, ephemerals),
          isOwn,
        })),
        paths: Array.from(this.#owners.folders, ([path, ephemerals]) => ({
          ...idle,
          path,
          ephemerals,
          client: null,
        })),
      },
    ])
    const busiest = <Row extends Activity['clients'][number]>(rows: Row[]) =>
      rows.sort((a, b) => b.requests + b.connections - a.requests - a.connections).slice(0, maxRows)
    return {
      ...sorted,
      clients: busiest(clients),
      applications: busiest(applications),
      sessions: sorted.sessions.slice(0, maxRows),
      paths: sorted.paths.slice(0, maxRows),
      ended: this.#owners.ended(nowMs, countExpired),
      known: [
        ...(cons === null ? [] : (['clients', 'sessions'] as const)),
        ...(dump === null ? [] : (['ended'] as const)),
      ],
      missing: Array.from(this.#failures.values(), ({ text }) => text),
    }
  }

  async #ask(word: 'cons' | 'dump'): Promise<string | null> {
    const nowMs = this.#asking.clock.monotonicMs()
    if (nowMs < (this.#failures.get(word)?.untilMs ?? nowMs)) return null
    const fail = (text: string, waitMs: number) =>
      void this.#failures.set(word, { text, untilMs: nowMs + waitMs })
    const subject = word === 'cons' ? 'Clients' : ownersOfEphemerals
    try {
      const answer = await fourLetterWord(this.#address, word, { ...this.#asking, timeoutMs })
      this.#failures.delete(word)
      if (/^\w{4} is not executed/.test(answer))
        fail(`${subject} are unknown: add ${word} to 4lw.commands.whitelist.`, retryMs)
      else if (!answer.startsWith('This ZooKeeper instance is not')) return answer
    } catch (error) {
      reportIfBug(error)
      const { message } = error as Error
      fail(`${subject} are unknown: ${message}.`, message.includes('is larger than') ? retryMs : 0)
    }
    return null
  }
}

function ownedIn(dump: string): Map<string, string[]> {
  const owned = new Map<string, string[]>()
  let id: string | undefined
  for (const line of dump.slice(dump.indexOf('Sessions with Ephemerals')).split('\n')) {
    if (line.startsWith('Connections dump')) break
    if (line.startsWith('\t/') && id !== undefined)
      getOrInsert(owned, id, (): string[] => []).push(line.slice(1))
    else id = /^(0x\w+):$/.exec(line)?.[1]
  }
  return owned
}
