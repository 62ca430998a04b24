import { errorCode, type FetchRequest, fetch } from '@vivarium/kafka-protocol'
import type { Clock } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import type { FetchSession } from '../replication/fetch-session.ts'
import type { SessionVerdict } from '../replication/fetch-sessions.ts'
import { handler, type RequestContext } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import type { ResponseMemory } from '../requests/response-memory.ts'
import type { Client } from '../security/client.ts'
import { firstVersionOfAnyFormat } from './support/fetch-formats.ts'
import { FetchedPartition, type Reader } from './support/fetched-partition.ts'

export const permission: Permission = { inHandler: ['Read Topic', 'ClusterAction Cluster'] }

/** From this version on, requests name topics by id. */
const firstVersionWithIds = 13
/** From this version on, followers serve consumers (KIP-392). Older consumers must ask the leader. */
const firstVersionFromFollowers = 11
/** From this version on, a follower sends its id together with its broker's epoch (KIP-903). */
const firstVersionWithEpoch = 15

/** A fetch whose batch has no room waits at least this long, so that its client does not ask in a tight loop. */
const minRoomWaitMs = 100

/** The replica id of Kafka's replica verification tool. */
const debuggingConsumer = -2

/**
 * Reads record batches for consumers and followers. Waits up to `maxWaitMs` until there are `minBytes`.
 *
 *  v0–1   records are down-converted to message sets of format 0, v2–3 to format 1
 *  v4     record batches; `isolationLevel` hides open transactions (KIP-98)
 *  v7     fetch sessions: a request names only the partitions that changed (KIP-227)
 *  v9     `currentLeaderEpoch` fences readers with stale metadata (KIP-320)
 *  v10    may return zstd (KIP-110)
 *  v11    followers serve consumers; `rackId` finds the replica nearest to them (KIP-392)
 *  v12    tells a reader where its log diverges from the leader's (KIP-595)
 *  v13    topics are named by id (KIP-516)
 */
export default handler(fetch, [0, 17], async (request, context, broker) => {
  const { apiVersion, memory } = context
  const { clock } = broker
  const nowMs = clock.monotonicMs()
  const reader = readerOf(request, context)
  if (reader.replicaId >= 0) broker.replicas.isolation.heardOf(reader.replicaId)
  else broker.metrics.traffic.fetchTimes.note(context, nowMs)
  if (reader.replicaId >= 0) memory.isForPeer ||= context.client.sees('ClusterAction', 'Cluster')
  const nameOf = (id: string) => broker.metadata.topicName(id) ?? ''
  const verdict = broker.fetchSessions.open(request, reader.usesIds, nameOf, nowMs)
  if (verdict.kind === 'error') {
    return {
      errorCode:
        verdict.error === 'not-found'
          ? errorCode.FETCH_SESSION_ID_NOT_FOUND
          : errorCode.INVALID_FETCH_SESSION_EPOCH,
    }
  }
  const { session } = verdict
  const fetched = verdict.partitions.map(from => new FetchedPartition(broker, reader, from))
  const { expected } = broker.replicas.led
  const onExpected = (listener: () => void) => expected.onAdded(reader.replicaId, listener)
  session.catchUp.requested(nowMs)
  const limitBytes = limitOf(broker, request, reader)
  // A response cannot grow beyond its limit, so waiting for more than that would be pointless.
  const minBytes = Math.min(request.minBytes, limitBytes)
  context.waitedMs = 0
  // A timer can fire just before its deadline. The wait then counts as completed, because a second timer for
  // the remainder would wake an idle broker twice per fetch.
  let completedWaitMs = 0
  for (;;) {
    const catchUpBytes = await readAll(fetched, limitBytes, session, memory)
    const remoteWaitMs = fetched.some(entry => entry.awaitsRemote)
      ? broker.settings.values['remote.fetch.max.wait.ms']
      : 0
    const readMs = clock.monotonicMs()
    session.catchUp.responded(catchUpBytes, readMs)
    const lacksRoom = fetched.some(entry => entry.lacksRoom)
    const wantedMs = Math.max(request.maxWaitMs, remoteWaitMs, lacksRoom ? minRoomWaitMs : 0)
    const waitMs = expected.maxWaitMs(reader.replicaId, wantedMs, readMs)
    const leftMs = nowMs + waitMs - readMs
    const isOver = leftMs <= 0 || waitMs <= completedWaitMs
    if (isOver || !mustWait(fetched, lacksRoom ? 1 : minBytes, session)) break
    // Release the memory for others during the wait, because everything is read again afterwards.
    memory.finish()?.release()
    const room = lacksRoom ? memory : null
    const hasMoved = await somethingMoved(fetched, session, { clock, leftMs, onExpected, room })
    if (!hasMoved) completedWaitMs = waitMs
    context.waitedMs += clock.monotonicMs() - readMs
    for (const entry of fetched) entry.recheck()
    for (const from of session.takeDue()) fetched.push(new FetchedPartition(broker, reader, from))
  }
  for (const entry of fetched) {
    if (reader.wantsCommittedOnly) await entry.findAborted()
    if (reader.needsConversion) await entry.downConvert(apiVersion)
    entry.count()
  }
  const response = respond(verdict, fetched, reader.usesIds)
  session.finish(fetched, reader)
  // A fetch session normally skips partitions without new records. If this broker may have lost its
  // leadership, check every partition in the next fetch, so that the consumer gets NOT_LEADER_OR_FOLLOWER.
  if (reader.replicaId < 0 && broker.replicas.isolation.isPossible) session.markAllDue()
  return response
})

/** Followers need the ClusterAction permission, or any client could pose as one (CVE-2018-1288). */
function permissionToRead(client: Client, replicaId: number): (topic: string) => boolean {
  if (replicaId < 0) return topic => client.may('Read', 'Topic', topic)
  const isBroker = client.may('ClusterAction', 'Cluster')
  return () => isBroker
}

function readerOf(request: FetchRequest, { apiVersion, listenerName, client }: RequestContext): Reader {
  const { replicaId, replicaEpoch } =
    apiVersion >= firstVersionWithEpoch
      ? request.replicaState
      : { replicaId: request.replicaId, replicaEpoch: -1 }
  return {
    mayRead: permissionToRead(client, replicaId),
    replicaId,
    brokerEpoch: replicaEpoch,
    needsLeader: replicaId >= 0 || apiVersion < firstVersionFromFollowers,
    seesUncommitted: replicaId >= 0 || replicaId === debuggingConsumer,
    usesIds: apiVersion >= firstVersionWithIds,
    wantsCommittedOnly: request.isolationLevel === 1,
    needsConversion: apiVersion < firstVersionOfAnyFormat,
    rackId: request.rackId,
    listenerName,
  }
}

/** Returns the size limit of the response. A limit of 0 becomes 1, so that the first batch is still sent. */
function limitOf({ settings }: Broker, { maxBytes }: FetchRequest, { replicaId }: Reader): number {
  return Math.max(1, replicaId >= 0 ? maxBytes : Math.min(maxBytes, settings.values['fetch.max.bytes']))
}

/**
 * Reads records for every partition, within the request's limits and the available memory. Resolves to the
 * number of bytes that were read for followers that are catching up.
 */
async function readAll(
  fetched: readonly FetchedPartition[],
  limitBytes: number,
  session: FetchSession,
  memory: ResponseMemory,
): Promise<number> {
  const budgetBytes = Math.min(limitBytes, memory.fairBytes)
  let leftBytes = budgetBytes
  let catchUpBytes = 0
  for (const entry of fetched) {
    const { isCatchingUp } = entry
    // A partition that is skipped here does not starve, because the fetch session serves it first in the next
    // fetch.
    const isLeftOut = isCatchingUp && session.id !== 0 && catchUpBytes >= session.catchUp.bytes
    // The first batch of the response is sent even if it exceeds the size limits. Otherwise the reader could
    // never get past that batch (KIP-74). It waits only while clients have too many unread bytes.
    const reading = entry.read(isLeftOut ? 0 : leftBytes, leftBytes === budgetBytes, memory)
    if (reading !== undefined) await reading
    leftBytes -= entry.sizeBytes
    if (isCatchingUp) catchUpBytes += entry.sizeBytes
  }
  return catchUpBytes
}

function mustWait(fetched: readonly FetchedPartition[], minBytes: number, session: FetchSession): boolean {
  if (session.size === 0) return false
  let countedBytes = 0
  for (const entry of fetched) {
    if (entry.isSettled || entry.owesHighWatermark) return false
    countedBytes += entry.countedBytes
  }
  return countedBytes < minBytes
}

interface Waiting {
  clock: Clock
  leftMs: number
  /**
   * Registers a listener that is called if this fetch comes from a follower that should start fetching
   * additional partitions from this broker. Returns a function that removes the listener.
   */
  onExpected: (listener: () => void) => () => void
  /** The memory for which a batch is waiting, if there is such a batch. */
  room: ResponseMemory | null
}

/**
 * Resolves to true when the fetch must read its partitions again, for example because a partition has new
 * records or a new leader. Resolves to false if `leftMs` passes first.
 */
function somethingMoved(
  fetched: readonly FetchedPartition[],
  session: FetchSession,
  { clock, leftMs, onExpected, room }: Waiting,
): Promise<boolean> {
  return new Promise(resolve => {
    const ends: (() => void)[] = []
    const finish = (hasMoved: boolean) => {
      for (const end of ends) end()
      timer.cancel()
      resolve(hasMoved)
    }
    const settle = () => finish(true)
    const timer = clock.after(leftMs, () => finish(false))
    ends.push(onExpected(settle))
    if (room !== null) ends.push(room.whenRoom(settle))
    ends.push(session.onWake(settle))
    for (const entry of fetched) entry.from.waitFor(entry)
    // A partition may have changed while the others were read.
    if (session.hasDue || fetched.some(entry => entry.hasMoved)) settle()
  })
}

interface TopicResponse {
  topic: string
  topicId: string
  partitions: ReturnType<FetchedPartition['response']>[]
}

function respond(
  verdict: Exclude<SessionVerdict, { kind: 'error' }>,
  fetched: readonly FetchedPartition[],
  usesIds: boolean,
): { sessionId: number; responses: TopicResponse[] } {
  const topics = new Map<string, TopicResponse>()
  for (const entry of fetched) {
    const { from } = entry
    const response = entry.response()
    const { highWatermark, logStartOffset } = response
    const isChanged = highWatermark !== from.lastHighWatermark || logStartOffset !== from.lastLogStartOffset
    // An incremental response lists only partitions that have changed.
    if (verdict.kind === 'incremental' && entry.sizeBytes === 0 && !entry.isSettled && !isChanged) continue
    // A follower that is told to truncate ignores the high watermark in that response. Record -1, so that the
    // next response sends the high watermark again.
    from.lastHighWatermark = entry.isSettled ? -1 : highWatermark
    from.lastLogStartOffset = logStartOffset
    const key = usesIds ? from.topicId : from.topic
    const topic = topics.get(key)
    if (topic === undefined)
      topics.set(key, { topic: from.topic, topicId: from.topicId, partitions: [response] })
    else topic.partitions.push(response)
  }
  return { sessionId: verdict.session.id, responses: [...topics.values()] }
}
