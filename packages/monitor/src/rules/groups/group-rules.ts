import type { GroupRecord } from '../../records.ts'
import { type Affected, harm, onceFiring, type Tense } from '../relations.ts'
import { counted, type Declaration, howOften, type Rule, rule } from '../rule.ts'
import { listsOf } from './group-lists.ts'
import { harmlessLag, isLosingGround, lagAdvice, moreCapacity } from './lag-advice.ts'
import type { Rebalance } from './rebalances.ts'
import { transactionInWords, waitOf } from './waits.ts'

/** An offset that has outlasted this many rebalances may be what causes them. */
const minRebalancesAtOneOffset = 3

/** The offsets of a group may last for a year, but its alerts end after this long without members or commits. */
const abandonedMs = 7 * 24 * 3_600_000

function isAbandoned({ members, inactiveMs = 0 }: GroupRecord): boolean {
  return members === 0 && inactiveMs >= abandonedMs
}

interface GroupDeclaration extends Declaration {
  summarize: (group: GroupRecord) => string
  /**
   * Group states that are worse than the state that the rule detects. If a group moves into one of these
   * states, its firing alert stays open, but no new alert starts.
   */
  worseVerdicts?: readonly GroupRecord['verdict'][]
}

function groupsThat(
  verdict: GroupRecord['verdict'],
  { summarize, worseVerdicts = [], ...rest }: GroupDeclaration,
): Rule {
  return rule({
    ...rest,
    role: 'group trouble',
    thresholds: { records: 0 },
    find: (view, { records }) =>
      listsOf(view.groups)
        .behind.filter(
          group =>
            group.lag > records && (group.verdict === verdict || worseVerdicts.includes(group.verdict)),
        )
        .filter(group => !isAbandoned(group))
        .map(group => {
          const wait = group.verdict === 'empty' ? undefined : waitOf(group, view)
          const state =
            wait === undefined ? summarize(group) : `waits for ${wait.text}, with a lag of ${group.lag}`
          const stuck = wait === undefined && verdict === 'stuck' ? group.stuck?.[0] : undefined
          const record = stuck && { topic: stuck.topic, partition: stuck.partition, offset: stuck.offset }
          const advice =
            wait?.advice ?? (record && (group.isQueue ? stuckQueueAdvice : adviceIfUnassigned(group, record)))
          return {
            labels: { group: group.group },
            summary: `Group ${group.group} ${state}`,
            value: group.lag,
            isExcused: group.verdict !== verdict,
            notes: { advice: verdict === 'falling-behind' ? lagAdvice(group, view) : advice },
            facts: { ...(record && { record, topics: [record.topic] }) },
          }
        }),
  })
}

const stuckQueueAdvice =
  'The workers hang, or fail on every job. Look at their logs, and at the services that they depend on. `vivarium queues failing` lists the jobs that fail. Do not reset the offsets, which would drop unfinished jobs and repeat finished ones.'

function stuckInWords({ lag, members, isQueue, stuck: [first] = [] }: GroupRecord): string {
  const state = `${members === 0 ? 'has lost its members, and is still' : 'is'} stuck`
  if (first === undefined) return `${state} with a lag of ${lag}`
  const place = `offset ${first.offset} of ${first.topic}-${first.partition}`
  if (!isQueue) return `${state} at ${place} with a lag of ${lag}`
  const deliveries =
    first.deliveries === undefined ? '' : `, which has been delivered ${howOften(first.deliveries)}`
  return `${state} with ${counted(lag, 'unfinished job')}. The oldest is ${place}${deliveries}`
}

function adviceIfUnassigned(
  { presumed = [] }: GroupRecord,
  stuck: { topic: string; partition: number },
): string | undefined {
  const { topic, partition } = stuck
  return presumed.some(entry => entry.isUnassigned && entry.topic === topic && entry.partition === partition)
    ? `No member is assigned ${topic}-${partition}. The consumers may not have noticed that it was added: restart them.`
    : undefined
}

function waitingRecords(verb: Tense, count: number | null): string {
  if (count === 1) return `1 record ${verb('is', 'was')} waiting`
  return `${count ?? 'some'} records ${verb('are', 'were')} waiting`
}

function fallsBehind(verb: Tense, { labels, value }: Affected): string {
  return `Group ${labels.group} ${verb('is falling', 'fell')} behind: ${waitingRecords(verb, value)}`
}

/** Returns the committed offset that has not advanced through the latest of these rebalances, if there is one. */
function offsetThrough(group: GroupRecord | undefined, rebalances: readonly Rebalance[]) {
  // Behind an open transaction, the offset stands still however healthy the members are.
  if (group?.spread?.longestWait === undefined || group.waitsFor !== undefined) return undefined
  const { waitedMs, ...record } = group.spread.longestWait
  const count = rebalances.filter(({ ts }) => ts > group.ts - waitedMs).length
  return count >= minRebalancesAtOneOffset ? record : undefined
}

/** Rules about the progress of consumer groups. */
export const groupRules: readonly Rule[] = [
  groupsThat('stuck', {
    name: 'ConsumerStuck',
    when: 'a group with a lag of more than `records` records has a member that has not committed for 5 minutes, or a partition that has had no commit for 10 minutes. The pause must also be 3 times the usual interval between commits. Until 3 intervals have been observed, the pause must last at least 6 minutes. A group that has never committed counts only if a member has stopped fetching from Vivarium’s brokers. In a share group, each finished job counts as a commit, and a few jobs that keep failing while others succeed do not count as lag',
    severity: 'critical',
    forSeconds: 30,
    summarize: stuckInWords,
    causes: [],
    impact: harm(
      60,
      (verb, { labels, value }) =>
        `Group ${labels.group} ${verb('makes', 'made')} no progress: ${waitingRecords(verb, value)}`,
    ),
    silencedBy: 'own process',
    advice: 'A member has partitions but commits nothing. Look for a poison record that it keeps failing on.',
  }),
  groupsThat('falling-behind', {
    name: 'ConsumerFallingBehind',
    when: 'the lag of a group exceeds `records` records, and has grown by more than 3 % of the arriving records over several minutes',
    severity: 'warning',
    // The verdict itself takes minutes.
    forSeconds: 60,
    worseVerdicts: ['stuck', 'empty'],
    summarize: ({ lag }) => `is falling behind, with a lag of ${lag}`,
    causes: [],
    impact: harm(50, onceFiring(fallsBehind)),
    silencedBy: 'own process',
    advice: moreCapacity,
  }),
  rule({
    name: 'ConsumerLag',
    when: 'a group with members has a lag of more than `records` records, or its oldest unread record has waited more than `minutes` minutes',
    severity: 'warning',
    forSeconds: 60,
    // The lag of a consumer that reads in batches goes up and down.
    keepSeconds: 300,
    thresholds: { records: 10_000, minutes: 60 },
    role: 'group trouble',
    causes: [],
    impact: harm(
      50,
      onceFiring((verb, alert) => (alert.detail === '' ? null : fallsBehind(verb, alert))),
    ),
    silencedBy: 'own process',
    advice: harmlessLag,
    find: (view, { records, minutes }) =>
      listsOf(view.groups)
        .behind.filter(
          ({ members, lag, verdict }) =>
            lag > 0 && (members > 0 || verdict === 'empty' || verdict === 'stuck'),
        )
        .filter(group => !isAbandoned(group))
        .filter(({ lag, oldestMs = 0 }) => lag > records || oldestMs > minutes * 60_000)
        .map(record => {
          const { group, members, lag, oldestMs = 0, waitsFor } = record
          const detail = isLosingGround(record) ? 'and the lag is growing' : undefined
          const age = Math.round(oldestMs / 60_000)
          const wait = age < 2 ? '' : `, the oldest of which has waited for ${age} minutes`
          return {
            labels: { group },
            summary: `Group ${group} has a lag of ${lag} records${wait}${waitsFor === undefined ? '' : `, behind ${transactionInWords(waitsFor)}`}${detail === undefined ? '' : `, ${detail}`}`,
            notes: { advice: lagAdvice(record, view), detail },
            value: lag,
            // If all consumers have exited, keep a firing alert open, but do not start a new alert.
            isExcused: members === 0,
          }
        }),
  }),
  groupsThat('empty', {
    name: 'GroupEmpty',
    when: 'a group with a lag of more than `records` records has had no members for longer than usual, but for less than a week',
    severity: 'warning',
    forSeconds: 300,
    summarize: ({ lag }) => `has no members and a lag of ${lag}`,
    causes: [],
    impact: harm(
      58,
      (verb, { labels, value }) =>
        `Nobody ${verb('consumes', 'consumed')} for group ${labels.group}: ${waitingRecords(verb, value)}`,
    ),
    silencedBy: 'own process',
    advice:
      'Start the consumers of the group. If nobody needs the group any more, delete it on the Groups page.',
  }),
  rule({
    name: 'OffsetRewound',
    when: 'within `withinSeconds` seconds, the committed offsets of a group went back by more than `records` records',
    severity: 'info',
    thresholds: { records: 0, withinSeconds: 300 },
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'Its consumers are reprocessing those records. Somebody reset its offsets, or auto.offset.reset applied because an offset no longer existed.',
    find: ({ rewinds, nowMs }, limits) =>
      Object.entries(rewinds)
        .filter(([, { ts, records }]) => records > limits.records && nowMs - ts < limits.withinSeconds * 1000)
        .map(([group, { records }]) => ({
          labels: { group },
          summary: `The offsets of group ${group} were reset backwards by ${records} records`,
          value: records,
        })),
  }),
  rule({
    name: 'RebalanceStorm',
    when: 'within `withinSeconds` seconds, a group has rebalanced more than `rebalances` times, and more than `perMember` times for each member',
    severity: 'warning',
    // A deployment replaces each member, which takes up to three rebalances.
    thresholds: { rebalances: 5, perMember: 3, withinSeconds: 600 },
    role: 'group trouble',
    causes: [],
    impact: harm(52, (verb, { labels, detail }) =>
      detail === '' ? null : `Group ${labels.group} ${verb('does', 'did')} not get past ${detail}`,
    ),
    silencedBy: 'own process',
    advice:
      'Its consumers stop consuming during each rebalance. Check their logs for members that crash, or that leave because one batch took longer than max.poll.interval.ms; in that case raise it, or lower max.poll.records.',
    find: ({ rebalances, groups, nowMs }, limits) =>
      Object.entries(rebalances).flatMap(([group, all]) => {
        const recent = all.filter(({ ts }) => nowMs - ts < limits.withinSeconds * 1000)
        const members = Math.max(0, ...recent.map(sample => sample.members))
        const value = recent.length
        if (value <= Math.max(limits.rebalances, members * limits.perMember)) return []
        const minutes = limits.withinSeconds / 60
        const summary = `Group ${group} rebalanced ${value} times in ${minutes} minutes`
        const record = offsetThrough(groups[group], recent)
        if (record === undefined) return [{ labels: { group }, summary, value }]
        const detail = `offset ${record.offset} of ${record.topic}-${record.partition}`
        const advice =
          'A member fails before it commits, and then gets the same records again. Look at the logs of the members. If one batch takes longer than max.poll.interval.ms, raise that, or lower max.poll.records. If a member crashes, inspect the records from this offset on, and fix the handler, or reset the offset past the bad record.'
        return {
          labels: { group },
          summary: `${summary}, and does not get past ${detail}`,
          value,
          notes: { detail, advice },
          facts: { record, topics: [record.topic] },
        }
      }),
  }),
]
