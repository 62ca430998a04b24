import type { Log } from '@vivarium/platform'
import { type ConnectRequest, formatZxid } from '@vivarium/zookeeper-protocol'
import type { ServerSettings } from '../settings.ts'

/**
 * Whether a client has seen newer transactions than this server has. Such a client must connect to another
 * server, or its reads would go back in time.
 */
export function hasSeenMore(
  { sessionId, lastZxidSeen }: ConnectRequest,
  lastProcessedZxid: bigint,
  remoteText: string,
  log: Log,
): boolean {
  if (lastZxidSeen <= lastProcessedZxid) return false
  log.info(
    `Refusing session(0x${formatZxid(sessionId)}) request for client ${remoteText} as it has seen zxid ` +
      `0x${formatZxid(lastZxidSeen)} our last zxid is 0x${formatZxid(lastProcessedZxid)} client must try another server`,
  )
  return true
}

/** Negotiates the session timeout for a client that requests `askedMs`. */
export function grantedTimeoutMs(askedMs: number, settings: ServerSettings): number {
  return Math.min(Math.max(askedMs, settings.minSessionTimeoutMs), settings.maxSessionTimeoutMs)
}

/** Whether a client has no session, or no valid password for it. */
export function asksForNewSession({ sessionId, passwd }: ConnectRequest): boolean {
  return sessionId === 0n || passwd === null || passwd.length === 0
}
