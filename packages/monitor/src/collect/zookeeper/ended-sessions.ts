/**
 * Learns how each session of an ensemble has ended. Pure.
 *
 * All servers know every end, under the same zxid, but only those to which a client has connected know its address.
 * So an end waits until every server that still answers has reported up to its zxid.
 *
 * Invariants:
 * - Each end is handed out once, in the order of the zxids, and `handedThrough` continues that in the next run.
 * - The sessions of the monitor's own probe are left out.
 */
import { z } from 'zod'
import { probeSessionTimeoutMs } from '../../records/servers.ts'

const zxid = z
  .string()
  .regex(/^[\da-f]{1,15}$/)
  .transform(text => BigInt(`0x${text}`))

/** The data of `/zookeeper/activity/ends-after-0x…` on a Vivarium server. */
export const endsPage = z.object({
  ends: z
    .array(
      z.object({
        zxid,
        endedAtMs: z.number(),
        isExpired: z.boolean(),
        timeoutMs: z.number(),
        ephemerals: z.number(),
        client: z.string().max(100).optional(),
        user: z.string().nullish(),
        connectedAtMs: z.number().default(0),
      }),
    )
    .max(5_000),
  through: zxid,
  hasMore: z.boolean(),
  /** Whether the server has forgotten ends that were asked for. */
  hasGap: z.boolean(),
})

export type EndsPage = z.infer<typeof endsPage>
export type SessionEnd = EndsPage['ends'][number]

/** Ends no longer wait for a server that has not reported for this long. */
const silentMs = 60_000

export class EndedSessions {
  readonly #waiting = new Map<bigint, SessionEnd>()
  readonly #reports = new Map<string, { through: bigint; atMs: number }>()
  #handedThrough: bigint
  /** Servers also remember the ends that they have replayed from their logs, which are no news to a new monitor. */
  readonly #notBeforeMs: number

  constructor(handedThrough: string | undefined, wallMs: number) {
    this.#handedThrough = zxid.safeParse(handedThrough).data ?? 0n
    this.#notBeforeMs = this.#handedThrough === 0n ? wallMs : 0
  }

  get handedThrough(): string {
    return this.#handedThrough.toString(16)
  }

  /** The zxid after which to ask a server. */
  cursorOf(server: string): bigint {
    const through = this.#reports.get(server)?.through ?? 0n
    return through > this.#handedThrough ? through : this.#handedThrough
  }

  add(server: string, { ends, through }: EndsPage, nowMs: number): void {
    this.#reports.set(server, { through, atMs: nowMs })
    for (const end of ends) {
      if (end.zxid <= this.#handedThrough || end.endedAtMs < this.#notBeforeMs) continue
      const isLater = end.connectedAtMs > (this.#waiting.get(end.zxid)?.connectedAtMs ?? -1)
      if (isLater && end.timeoutMs !== probeSessionTimeoutMs) this.#waiting.set(end.zxid, end)
    }
  }

  /** Hands out the ends about which no server has more to say. Returns null if no server reports ends. */
  take(nowMs: number): SessionEnd[] | null {
    const reached = [...this.#reports.values()]
      .filter(({ atMs }) => nowMs - atMs < silentMs)
      .map(({ through }) => through)
      .sort(byZxid)
    const [lowest] = reached
    if (lowest === undefined) return null
    // The zxids of an ensemble go back when it is restored from a backup.
    if (lowest > this.#handedThrough || reached.at(-1)! < this.#handedThrough) this.#handedThrough = lowest
    const settled = [...this.#waiting.values()].filter(end => end.zxid <= lowest)
    for (const end of settled) this.#waiting.delete(end.zxid)
    return settled.sort((a, b) => byZxid(a.zxid, b.zxid))
  }
}

function byZxid(a: bigint, b: bigint): number {
  return Number(a - b)
}
