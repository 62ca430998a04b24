import { errorCode } from '@vivarium/kafka-protocol'

/** Indexed by their numeric code in `__transaction_state`. */
export const transactionStatuses = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
] as const
export type TransactionStatus = (typeof transactionStatuses)[number]

/**
 * The transaction protocol that a producer used last. In protocol 2, the producer's epoch is bumped at the
 * end of each transaction, and partitions are added implicitly with their first batch (KIP-890). The values 0
 * and 2 are stored in `__transaction_state`.
 */
export type TransactionProtocol = 0 | 2

export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The state of a transactional id, as its coordinator stores it. Immutable. */
export interface Transaction extends ProducerIdentity {
  /**
   * The producer id and epoch before the last epoch bump. They let the producer retry the request that caused
   * the bump (KIP-360). This field is kept only in memory.
   */
  readonly previous: ProducerIdentity
  /**
   * The producer id to use after this transaction, because the epochs are exhausted; −1 if the id is
   * unchanged.
   */
  readonly nextProducerId: number
  readonly protocol: TransactionProtocol
  readonly timeoutMs: number
  readonly status: TransactionStatus
  /** Partitions with records of the open transaction, as `topic partition`. */
  readonly partitions: ReadonlySet<string>
  /** Wall-clock time; −1 before the first transaction. */
  readonly startedMs: number
  readonly updatedMs: number
}

/**
 * The state to store next, or the error code for the client. NONE means that nothing needs to change.
 *
 *     Empty ──┐                        ┌─► PrepareCommit ─► CompleteCommit ─┐
 *             ├─ first partition ─► Ongoing                                 ├─ next transaction ─► Ongoing
 *     Complete┘                        └─► PrepareAbort ──► CompleteAbort ──┘
 */
export type Decision = Transaction | number

/**
 * The highest epoch that a producer is given. A producer that needs a further epoch gets a new producer id
 * instead. The largest possible epoch, 32,767, thus stays free for fencing the producer.
 */
export const lastEpoch = 32_766
const noPartitions: ReadonlySet<string> = new Set()
export const nobody: ProducerIdentity = { producerId: -1, producerEpoch: -1 }

export interface InitRequest {
  timeoutMs: number
  /** The producer's current id and epoch, if it is recovering from an error (KIP-360). */
  expected: ProducerIdentity | null
  /** An unused producer id, if `needsProducerId` asked for one. */
  newProducerId: number
  /** The epoch of a new transactional id. Default: 0. */
  firstEpoch?: number
}

export function needsProducerId(current: Transaction | null, expected: ProducerIdentity | null): boolean {
  if (current === null) return true
  const isAtRest = !isEnding(current) && current.status !== 'Ongoing'
  return isAtRest && current.producerEpoch >= lastEpoch && isCurrentEpoch(current, expected)
}

/**
 * InitProducerId: a producer starts, or recovers from an error. The epoch bump fences earlier producers with
 * the same transactional id. An open transaction is aborted first, and the producer must retry.
 */
export function initialize(current: Transaction | null, request: InitRequest, nowMs: number): Decision {
  const { timeoutMs, expected, newProducerId, firstEpoch = 0 } = request
  const fresh = {
    timeoutMs,
    status: 'Empty' as const,
    partitions: noPartitions,
    startedMs: -1,
    updatedMs: nowMs,
    nextProducerId: -1,
    protocol: current?.protocol ?? 0,
  }
  if (current === null)
    return { ...fresh, producerId: newProducerId, producerEpoch: firstEpoch, previous: nobody }
  if (expected !== null && !isKnown(current, expected)) return errorCode.PRODUCER_FENCED
  if (isEnding(current)) return errorCode.CONCURRENT_TRANSACTIONS
  if (current.status === 'Ongoing') return fence(current, nowMs)
  const { producerId, producerEpoch } = current
  if (isCurrentEpoch(current, expected)) {
    const previous = expected === null ? nobody : { producerId, producerEpoch }
    return producerEpoch >= lastEpoch
      ? { ...fresh, producerId: newProducerId, producerEpoch: 0, previous }
      : { ...fresh, producerId, producerEpoch: producerEpoch + 1, previous }
  }
  // The producer is retrying, because it did not get the response.
  if (expected?.producerEpoch === current.previous.producerEpoch)
    return { ...current, ...fresh, producerId, producerEpoch }
  return errorCode.PRODUCER_FENCED
}

function isKnown(current: Transaction, { producerId, producerEpoch }: ProducerIdentity): boolean {
  if (producerId === current.producerId) return true
  return producerId === current.previous.producerId && producerEpoch >= lastEpoch
}

function isCurrentEpoch(current: Transaction, expected: ProducerIdentity | null): boolean {
  return expected === null || expected.producerEpoch === current.producerEpoch
}

export function isEnding({ status }: Transaction): boolean {
  return status === 'PrepareCommit' || status === 'PrepareAbort'
}

/**
 * Aborts an open transaction, and bumps the epoch to a value that no producer is given. As a result, late
 * requests of the old producer are fenced everywhere.
 */
export function fence(current: Transaction, nowMs: number): Transaction {
  const producerEpoch = current.producerEpoch + 1
  return { ...current, producerEpoch, previous: nobody, status: 'PrepareAbort', updatedMs: nowMs }
}

/** The producer id and epoch for the producer's next transaction. */
export function successor({ producerId, producerEpoch, nextProducerId }: Transaction): ProducerIdentity {
  return nextProducerId < 0 ? { producerId, producerEpoch } : { producerId: nextProducerId, producerEpoch: 0 }
}

/** The error for a request of this producer, or NONE. */
export function checkProducer(
  current: Transaction | null,
  { producerId, producerEpoch }: ProducerIdentity,
): number {
  if (current === null) return errorCode.INVALID_PRODUCER_ID_MAPPING
  const expected = successor(current)
  if (expected.producerId !== producerId) return errorCode.INVALID_PRODUCER_ID_MAPPING
  const isCurrent = expected.producerEpoch === producerEpoch && producerEpoch <= lastEpoch
  return isCurrent ? errorCode.NONE : errorCode.PRODUCER_FENCED
}

/** The producer is about to write to partitions. The first ones begin the transaction. */
export function addPartitions(
  current: Transaction | null,
  producer: ProducerIdentity,
  partitions: readonly string[],
  protocol: TransactionProtocol,
  nowMs: number,
): Decision {
  const error = checkProducer(current, producer)
  if (current === null || error !== errorCode.NONE) return error
  if (isEnding(current)) return errorCode.CONCURRENT_TRANSACTIONS
  const isOpen = current.status === 'Ongoing'
  if (isOpen && partitions.every(partition => current.partitions.has(partition))) return errorCode.NONE
  return {
    ...current,
    status: 'Ongoing',
    partitions: new Set([...(isOpen ? current.partitions : []), ...partitions]),
    startedMs: isOpen ? current.startedMs : nowMs,
    updatedMs: nowMs,
    protocol,
  }
}

/** The producer commits or aborts. It may retry if it got no response. */
export function end(
  current: Transaction | null,
  producer: ProducerIdentity,
  isCommit: boolean,
  nowMs: number,
): Decision {
  const error = checkProducer(current, producer)
  if (current === null || error !== errorCode.NONE) return error
  switch (current.status) {
    case 'Ongoing':
      return {
        ...current,
        status: isCommit ? 'PrepareCommit' : 'PrepareAbort',
        protocol: 0,
        updatedMs: nowMs,
      }
    case 'PrepareCommit':
      return isCommit ? errorCode.CONCURRENT_TRANSACTIONS : errorCode.INVALID_TXN_STATE
    case 'PrepareAbort':
      return isCommit ? errorCode.INVALID_TXN_STATE : errorCode.CONCURRENT_TRANSACTIONS
    case 'CompleteCommit':
      return isCommit ? errorCode.NONE : errorCode.INVALID_TXN_STATE
    case 'CompleteAbort':
      return isCommit ? errorCode.INVALID_TXN_STATE : errorCode.NONE
    case 'Empty':
      return errorCode.INVALID_TXN_STATE
  }
}

/**
 * Like `end`, for transaction protocol 2. The producer continues with the next epoch, so that a late batch of
 * this transaction cannot become part of the next transaction (KIP-890). An abort is accepted even if the
 * transaction has not begun. `newProducerId` must be an unused producer id if `needsSuccessor` returned true.
 */
export function endWithNewEpoch(
  current: Transaction | null,
  producer: ProducerIdentity,
  isCommit: boolean,
  newProducerId: number,
  nowMs: number,
): Decision {
  if (current !== null && hasEnded(current, producer)) {
    const isSameOutcome = current.status.endsWith('Commit') === isCommit
    if (!isSameOutcome) return errorCode.INVALID_TXN_STATE
    return isEnding(current) ? errorCode.CONCURRENT_TRANSACTIONS : errorCode.NONE
  }
  if (current !== null && !isCommit && wasAbortedInLastEpoch(current, producer)) {
    if (isEnding(current) || newProducerId < 0) return errorCode.CONCURRENT_TRANSACTIONS
    const previous = { producerId: current.producerId, producerEpoch: lastEpoch }
    return {
      ...current,
      producerId: newProducerId,
      producerEpoch: 0,
      previous,
      protocol: 2,
      updatedMs: nowMs,
    }
  }
  const error = checkProducer(current, producer)
  if (current === null || error !== errorCode.NONE) return error
  if (isEnding(current)) return errorCode.CONCURRENT_TRANSACTIONS
  const isOpen = current.status === 'Ongoing'
  if (isCommit && !isOpen) return errorCode.INVALID_TXN_STATE
  const { producerId, producerEpoch } = current
  return {
    ...current,
    producerEpoch: producerEpoch + 1,
    previous: { producerId, producerEpoch },
    nextProducerId: needsSuccessor(current) ? newProducerId : -1,
    protocol: 2,
    status: isCommit ? 'PrepareCommit' : 'PrepareAbort',
    startedMs: isOpen ? current.startedMs : nowMs,
    updatedMs: nowMs,
  }
}

/** Whether the end of this transaction uses up the producer's last epoch. */
export function needsSuccessor(current: Transaction): boolean {
  return !isEnding(current) && current.producerEpoch >= lastEpoch
}

/**
 * Whether this producer's last transaction has already ended without the producer knowing, because the
 * response was lost or because the coordinator aborted the transaction.
 */
function hasEnded(current: Transaction, { producerId, producerEpoch }: ProducerIdentity): boolean {
  if (current.status === 'Empty' || current.status === 'Ongoing') return false
  if (current.producerId !== producerId)
    return current.previous.producerId === producerId && producerEpoch === lastEpoch
  const hasSuccessor = current.producerEpoch <= lastEpoch || current.nextProducerId >= 0
  return hasSuccessor && current.producerEpoch === producerEpoch + 1
}

/**
 * Whether the coordinator has aborted the transaction of this producer's last epoch, for example after its timeout.
 * The producer would go on with the next epoch, but there is none, so it needs a new producer id.
 */
function wasAbortedInLastEpoch(
  current: Transaction,
  { producerId, producerEpoch }: ProducerIdentity,
): boolean {
  const isOwn = current.producerId === producerId && producerEpoch === lastEpoch
  return isOwn && current.producerEpoch > lastEpoch && current.status.endsWith('Abort')
}

/** Completes an ending transaction, once all partitions have its marker. */
export function complete(current: Transaction, nowMs: number): Transaction {
  const status = current.status === 'PrepareCommit' ? 'CompleteCommit' : 'CompleteAbort'
  return {
    ...current,
    ...successor(current),
    // A coordinator that has loaded the ending transaction has no previous producer, but must recognize its retry.
    ...(current.nextProducerId >= 0 && {
      previous: { producerId: current.producerId, producerEpoch: lastEpoch },
    }),
    nextProducerId: -1,
    status,
    partitions: noPartitions,
    updatedMs: nowMs,
  }
}

export function hasTimedOut({ status, startedMs, timeoutMs }: Transaction, nowMs: number): boolean {
  return status === 'Ongoing' && startedMs + timeoutMs < nowMs
}

export function hasExpired(current: Transaction, nowMs: number, expirationMs: number): boolean {
  return !isEnding(current) && current.status !== 'Ongoing' && nowMs - current.updatedMs >= expirationMs
}
