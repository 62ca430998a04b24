import { errorCode, type ShareFetchRequest, shareFetch } from '@vivarium/kafka-protocol'
import { type Clock, sleep } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import { firstSoloDelivery } from '../groups/share/delivery/deliveries.ts'
import type { Delivered, SharePartition } from '../groups/share/delivery/share-partition.ts'
import {
  finalEpoch,
  firstEpoch,
  moveToEnd,
  type ShareSession,
} from '../groups/share/delivery/share-sessions.ts'
import type { SharePartitionId } from '../groups/share/state/share-progress.ts'
import { handler, type RequestContext } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import {
  type Acknowledged,
  acknowledgeAll,
  answerTopics,
  memberProblem,
} from './support/shared-partitions.ts'

export const permission: Permission = { needs: ['Read Group'], inHandler: ['Read Topic'] }

/** Value of `shareAcquireMode`: the member gets no more than `maxRecords`, even if that splits a batch. */
const recordLimit = 1

/** The result for one partition: records, or an error. */
interface Fetched {
  readonly id: SharePartitionId
  readonly errorCode: number
  readonly delivered: Delivered | null
}

/**
 * Acquires records for a member of a share group, and applies any acknowledgements of records that the member
 * acquired earlier (KIP-932). The request lists only the partitions to add to or remove from the member's
 * share session, and the partitions with acknowledgements.
 *
 *  v2   can limit the number of records exactly (KIP-1206), and renew acquisition locks (KIP-1222)
 */
export default handler(shareFetch, [1, 2], async (request, context, broker) => {
  const { sharing, clock } = broker
  const problem = memberProblem(request) ?? problemOf(request)
  if (problem !== null) return { errorCode: errorCode.INVALID_REQUEST, errorMessage: problem }
  const groupId = request.groupId!
  const { shareSessionEpoch: epoch, maxWaitMs } = request
  const session = sharing.sessions.next({
    groupId,
    memberId: request.memberId!,
    epoch,
    added: epoch === finalEpoch ? [] : idsOf(groupId, request.topics),
    removed: request.forgottenTopicsData.flatMap(({ topicId, partitions }) =>
      partitions.map(partition => ({ groupId, topicId, partition })),
    ),
  })
  if (typeof session === 'number') {
    // The member will retry immediately.
    if (session === errorCode.SHARE_SESSION_LIMIT_REACHED) await sleep(clock, maxWaitMs)
    return { errorCode: session }
  }
  if (epoch === firstEpoch) session.onEnd = context.onClosed(() => sharing.lost(session))
  const acknowledging = acknowledgeAll(request, context, broker)
  // Members that renew their locks do not wait for records, because the wait could outlast the locks.
  const fetched =
    epoch === finalEpoch || request.isRenewAck ? [] : await fetchAll(request, context, broker, session)
  const acknowledged = await acknowledging
  if (epoch === finalEpoch) await sharing.close(session)
  return {
    ...answerTopics(combined(fetched, acknowledged), context, broker),
    errorCode: errorCode.NONE,
    acquisitionLockTimeoutMs: sharing.settingsOf(groupId).lockMs,
  }
})

/** Returns why the request is invalid, or null. */
function problemOf(request: ShareFetchRequest): string | null {
  const { topics, shareSessionEpoch, isRenewAck, maxBytes, minBytes, maxRecords, maxWaitMs } = request
  const acknowledges = topics.some(({ partitions }) =>
    partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0),
  )
  if (shareSessionEpoch === firstEpoch && acknowledges)
    return 'The first request of a session cannot acknowledge records.'
  if (isRenewAck && (maxBytes !== 0 || minBytes !== 0 || maxRecords !== 0 || maxWaitMs !== 0))
    return 'MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0 if IsRenewAck is true.'
  return null
}

function idsOf(groupId: string, topics: ShareFetchRequest['topics']): SharePartitionId[] {
  return topics.flatMap(({ topicId, partitions }) =>
    partitions.map(({ partitionIndex }) => ({ groupId, topicId, partition: partitionIndex })),
  )
}

/** Waits up to `maxWaitMs` until the member gets records from any of its partitions. */
async function fetchAll(
  request: ShareFetchRequest,
  { memory, client }: RequestContext,
  broker: Broker,
  session: ShareSession,
): Promise<Fetched[]> {
  const { clock, settings, metadata } = broker
  const { sessions } = broker.sharing
  const deadlineMs = clock.monotonicMs() + request.maxWaitMs
  for (;;) {
    const leftMs = deadlineMs - clock.monotonicMs()
    const fetched: Fetched[] = []
    const open: SharePartition[] = []
    let leftBytes = Math.min(request.maxBytes, settings.values['fetch.max.bytes'], memory.fairBytes)
    let leftRecords = request.maxRecords
    let lacksRoom = false
    const mayExceed = (sizeBytes: number) => {
      const hasRoom = memory.hasRoomFor(sizeBytes)
      lacksRoom ||= !hasRoom
      return hasRoom
    }
    for (const id of [...session.partitions.values()]) {
      const topic = metadata.topicName(id.topicId)
      const isRefused = topic !== null && !client.may('Read', 'Topic', topic)
      const partition = isRefused ? errorCode.TOPIC_AUTHORIZATION_FAILED : broker.sharing.partitions.get(id)
      if (typeof partition === 'number') {
        fetched.push({ id, errorCode: partition, delivered: null })
        continue
      }
      open.push(partition)
      if (leftRecords <= 0 || leftBytes <= 0 || !sessions.has(session)) continue
      const delivered = await partition.fetch(session.memberId, {
        maxRecords: leftRecords,
        isStrict: request.shareAcquireMode === recordLimit,
        batchSize: request.batchSize,
        minBytes: leftMs > 0 ? request.minBytes : 0,
        maxBytes: leftBytes,
        allocate: sizeBytes => memory.allocate(sizeBytes),
        mayExceed,
      })
      if (delivered === null) continue
      fetched.push({ id, errorCode: errorCode.NONE, delivered })
      for (const { firstOffset, lastOffset } of delivered.acquired)
        leftRecords -= lastOffset - firstOffset + 1
      // End the response after a record that is delivered alone. If that record crashes the consumer,
      // the other records of the response would fail with it.
      if (delivered.acquired[0]!.deliveryCount >= firstSoloDelivery(broker.sharing.settingsOf(id.groupId)))
        leftRecords = 0
      leftBytes -= delivered.records.length
      moveToEnd(session, id)
    }
    // This member may have been woken for a partition from which it wants nothing more.
    for (const partition of open) partition.serveNext()
    // If the member has left in the meantime, its records are released immediately.
    if (!sessions.hasMember(session)) {
      await Promise.all(open.map(partition => partition.release(session.memberId)))
      return []
    }
    if (fetched.length > 0 || leftMs <= 0) return fetched
    memory.finish()?.release()
    // While a large batch waits for room, another partition may get a small one.
    const room = { wait: (wake: () => void) => memory.whenRoom(wake) }
    await oneHasRecords(lacksRoom ? [room, ...open] : open, clock, leftMs)
  }
}

/** Resolves when there may be records for this member, or after `leftMs`. */
function oneHasRecords(
  partitions: readonly Pick<SharePartition, 'wait'>[],
  clock: Clock,
  leftMs: number,
): Promise<void> {
  return new Promise(resolve => {
    const ends: (() => void)[] = []
    let isSettled = false
    const settle = () => {
      isSettled = true
      timer.cancel()
      for (const end of ends) end()
      resolve()
    }
    const timer = clock.after(leftMs, settle)
    for (const partition of partitions) {
      if (isSettled) break
      const end = partition.wait(settle)
      if (isSettled) end()
      else ends.push(end)
    }
  })
}

const noRecords = Buffer.alloc(0)

function combined(fetched: readonly Fetched[], acknowledged: readonly Acknowledged[]) {
  const keyOf = ({ topicId, partition }: SharePartitionId) => `${topicId} ${partition}`
  const outcomes = new Map(acknowledged.map(outcome => [keyOf(outcome.id), outcome]))
  const answered = new Set(fetched.map(({ id }) => keyOf(id)))
  const rest = acknowledged
    .filter(({ id }) => !answered.has(keyOf(id)))
    .map(({ id }) => ({ id, errorCode: errorCode.NONE, delivered: null }))
  return [...fetched, ...rest].map(({ id, errorCode: code, delivered }) => ({
    id,
    part: {
      partitionIndex: id.partition,
      errorCode: code as number,
      acknowledgeErrorCode: outcomes.get(keyOf(id))?.errorCode ?? errorCode.NONE,
      acknowledgeErrorMessage: outcomes.get(keyOf(id))?.errorMessage ?? null,
      records: delivered?.records ?? noRecords,
      acquiredRecords: [...(delivered?.acquired ?? [])],
    },
  }))
}
