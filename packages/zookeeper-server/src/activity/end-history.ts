import { Fifo } from '@vivarium/platform'
import { formatZxid } from '@vivarium/zookeeper-protocol'

export interface PastSession {
  /** The zxid of the end, which is the same on all servers. */
  zxid: bigint
  endedAtMs: number
  isExpired: boolean
  timeoutMs: number
  ephemerals: number
  /** Known only to a server to which the client has connected. */
  origin: Origin | null
}

/** The latest connection of a session to this server. */
export interface Origin {
  client: string
  user: string | null
  /** Wall time. A session can move, and the server with the latest connection knows its last address. */
  connectedAtMs: number
}

/** The monitor reads each server's history about every 15 seconds. */
const maxKept = 30_000
/** A page is smaller than the replies about which the monitor warns. */
const pageSize = 2_000

/** The latest ends of all sessions in the order of their zxids, so that a reader can count each once. */
export class EndHistory {
  readonly #ends = new Fifo<PastSession>()
  #forgottenZxid = 0n

  add(end: PastSession): void {
    this.#ends.push(end)
    if (this.#ends.length > maxKept) this.#forgottenZxid = this.#ends.shift()!.zxid
  }

  /** Returns the first ends after a zxid. The page is complete up to the zxid `through`. */
  pageAfter(zxid: bigint, appliedZxid: bigint, showsUsers: boolean) {
    const ends = Iterator.from(this.#ends)
      .filter(end => end.zxid > zxid)
      .take(pageSize)
      .toArray()
    const hasMore = ends.length === pageSize
    return {
      ends: ends.map(({ zxid, origin, ...end }) => ({
        ...end,
        zxid: formatZxid(zxid),
        ...(origin && { ...origin, user: showsUsers ? origin.user : null }),
      })),
      through: formatZxid(hasMore ? ends.at(-1)!.zxid : appliedZxid),
      hasMore,
      hasGap: zxid < this.#forgottenZxid,
    }
  }
}
