/**
 * Chooses the leader of a partition whose last in-sync replica was gone, from the answers of its replicas.
 *
 * ZooKeeper names the replicas that had every committed record: the in-sync and the eligible ones. A replica may have
 * lost records since, and as the leader it would make the others truncate theirs. So the controller asks before it
 * elects (`replica-survey.ts`), as in Raft's election restriction and the recovery of KIP-966.
 *
 * A *witness* is an in-sync or eligible replica that has answered, and knows of no loss. After a crash, even a witness
 * may be wrong, because its volume may have been reverted to a snapshot that is too recent for its broker to notice.
 *
 *     witnesses            the election waits for                          leader
 *     one has not crashed  nobody                                          the longest witness
 *     all have crashed     all replicas, or a quorum and the grace period  the longest log that contains theirs
 *     none                 all replicas, if none has more than the ISR     the in-sync replica, despite its loss
 *     none                 otherwise, an unclean election                  the longest log
 *
 * A later epoch alone does not let another replica beat a witness. Unlike Raft, Kafka commits records of an earlier
 * epoch without writing one in the current epoch:
 *
 *     witness   epoch 4: 0–12                    led in epoch 6, and committed 10–12
 *     other     epoch 4: 0–9   epoch 5: 10       led in epoch 5, and nobody fetched its record
 *
 * Invariants:
 * - Only a replica that has answered is chosen.
 * - Without an unclean election, the leader is in sync or eligible, or its log contains that of a witness.
 * - No other replica leads while an in-sync one may still answer, because only that has the records with `acks=1`.
 * - The leader first deletes the records that a witness has deleted, so that none of them returns.
 */
import { type EpochStart, LeaderEpochs } from '@vivarium/log-storage'
import { assert } from '@vivarium/platform'

/** `recovered log` means that the broker has crashed, and that the replica has neither led nor caught up since. */
export type Finding = 'no log' | 'outdated log' | 'recovered log' | 'intact log'

export interface LogExtent {
  /** −1 from a broker of release 0.7, which also reports no `epochs`. */
  readonly startOffset: number
  readonly endOffset: number
  /** The leader epoch of the last record; −1 if that record has been deleted. */
  readonly lastEpoch: number
  /** The last few entries of the leader epoch cache. */
  readonly epochs: readonly EpochStart[]
}

export interface Answer {
  readonly finding: Finding
  /** Null if the replica has no log, or is on one of Apache's brokers. */
  readonly log: LogExtent | null
}

export interface Candidate {
  readonly id: number
  readonly standing: 'in sync' | 'eligible' | 'behind'
  /** An `unreachable` broker counts as gone, but may still be running with all its records. */
  readonly presence: 'online' | 'unreachable' | 'down'
  /** Null unless the replica is online and has answered. */
  readonly answer: Answer | null
  /** Whether the grace period has passed since the replica answered. */
  readonly isPastGrace: boolean
}

export interface Choice {
  readonly leader: number
  readonly isUnclean: boolean
  /** Whether the replica must lead although its log is missing or outdated. */
  readonly overridesRefusal: boolean
  /** If this is set, the replica may lead only once it has raised its log start offset to it. */
  readonly deleteBefore?: number
}

type Answered = Candidate & { readonly answer: Answer }

/** Returns null if the partition must wait. Among equal logs, the first of `replicas` wins. */
export function chooseLeader(
  replicas: readonly Candidate[],
  { quorum, isUncleanAllowed }: { quorum: number; isUncleanAllowed: boolean },
): Choice | null {
  assert(quorum >= 1, 'a quorum has at least one replica')
  const answered = replicas.filter((replica): replica is Answered => replica.answer !== null)
  assert(
    answered.every(({ presence }) => presence === 'online'),
    'an answer ends with the registration of its broker',
  )
  const expected = replicas.filter(({ presence, answer }) => presence !== 'down' && answer === null)
  const whole = answered.filter(({ answer }) => !isRefusal(answer.finding))
  const witnesses = [...whole.filter(isInSync), ...whole.filter(({ standing }) => standing === 'eligible')]
  if (expected.some(isInSync) && !witnesses.some(isInSync)) return null

  const trusted = witnesses.find(({ answer }) => answer.finding === 'intact log')
  if (trusted !== undefined) return cleanChoiceOf(longest([trusted, ...witnesses]), witnesses)

  const pastGrace = answered.filter(({ isPastGrace }) => isPastGrace)
  const hasHeardAll = answered.length === replicas.length
  const hasHeardLive = pastGrace.length > 0 || expected.every(({ presence }) => presence !== 'online')
  const isForced = isUncleanAllowed && hasHeardLive
  if (witnesses.length > 0) {
    const hasQuorum = pastGrace.length >= quorum && witnesses.some(({ isPastGrace }) => isPastGrace)
    if (!hasHeardAll && !hasQuorum && !isForced) return null
    const witness = longest(witnesses)
    const rivals = whole.filter(({ answer }) => contains(answer.log, witness.answer.log))
    return cleanChoiceOf(longest([witness, ...rivals]), witnesses)
  }

  const inSync = answered.find(isInSync)
  const ahead = whole.filter(({ answer }) => mayHaveMore(answer.log, inSync?.answer.log ?? null))
  if (hasHeardAll && inSync !== undefined && ahead.length === 0) return choiceOf(inSync, { isUnclean: false })
  // An unclean election would discard the records of a better replica that is about to answer.
  const isBetter = ({ standing, presence }: Candidate) =>
    standing !== 'behind' || (presence === 'unreachable' && ahead.length === 0)
  if (!isForced || answered.length === 0 || expected.some(isBetter)) return null
  return choiceOf(ahead.length > 0 ? longest(ahead) : (inSync ?? answered[0]!), { isUnclean: true })
}

/** Whether a replica with this finding refuses to lead, unless the controller marks its role as new. */
export function isRefusal(finding: Finding): boolean {
  return finding === 'no log' || finding === 'outdated log'
}

function isInSync({ standing }: Candidate): boolean {
  return standing === 'in sync'
}

function choiceOf({ id, answer }: Answered, { isUnclean }: { isUnclean: boolean }): Choice {
  return { leader: id, isUnclean, overridesRefusal: isRefusal(answer.finding) }
}

function cleanChoiceOf(leader: Answered, witnesses: readonly Answered[]): Choice {
  const own = leader.answer.log
  assert(
    witnesses.some(witness => witness === leader || contains(own, witness.answer.log)),
    'a clean election keeps every committed record',
  )
  const choice = choiceOf(leader, { isUnclean: false })
  if (own === null || own.startOffset < 0) return choice
  const latestStart = Math.max(...witnesses.map(({ answer }) => answer.log?.startOffset ?? 0))
  const deleteBefore = Math.min(latestStart, own.endOffset)
  return own.startOffset < deleteBefore ? { ...choice, deleteBefore } : choice
}

/** The first replica, unless another one is known to be ahead of it. */
function longest(replicas: readonly Answered[]): Answered {
  return replicas.reduce((best, next) => (isAhead(next.answer.log, best.answer.log) ? next : best))
}

/** Records of a later epoch overrule others. */
function isAhead(one: LogExtent | null, other: LogExtent | null): boolean {
  if (one === null || other === null) return false
  const differInEpoch = one.lastEpoch !== other.lastEpoch && one.lastEpoch >= 0 && other.lastEpoch >= 0
  return differInEpoch ? one.lastEpoch > other.lastEpoch : one.endOffset > other.endOffset
}

/** Whether a replica may have records that the in-sync replica has lost. A log of unknown length may. */
function mayHaveMore(one: LogExtent | null, inSync: LogExtent | null): boolean {
  if (one === null) return true
  return inSync === null ? one.endOffset > 0 : isAhead(one, inSync)
}

/** Two logs are equal up to an offset that both have from the same leader epoch (KIP-101). */
function contains(one: LogExtent | null, other: LogExtent | null): boolean {
  if (one === null || other === null || one.startOffset < 0 || one.endOffset < other.endOffset) return false
  const isAllDeleted = Math.max(one.startOffset, other.startOffset) >= other.endOffset
  const epoch = new LeaderEpochs(one.epochs).epochOf(other.endOffset - 1)
  return isAllDeleted || (epoch >= 0 && epoch === other.lastEpoch)
}
