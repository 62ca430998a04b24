import type { GroupRecord } from '../../records.ts'
import { notesAbout, shortenedRetention } from '../blame.ts'
import { harm } from '../relations.ts'
import { counted, listed, type Rule, rule } from '../rule.ts'
import type { View } from '../view.ts'
import { listsOf } from './group-lists.ts'

const hourMs = 3_600_000

/** Leaves out abandoned groups, and the throwaway groups of console consumers that have exited. */
export function groupsInUse({ groups }: View, abandonedHours: number): GroupRecord[] {
  return listsOf(groups).behind.filter(
    ({ group, members, inactiveMs = 0 }) =>
      members > 0 || (inactiveMs < abandonedHours * hourMs && !/^console-consumer-\d+$/.test(group)),
  )
}

export function timeLeft(ms: number): string {
  if (ms < 1_000) return 'at any moment'
  if (ms < 120_000) return `in about ${counted(Math.round(ms / 1000), 'second')}`
  return ms < 2 * hourMs
    ? `in about ${Math.round(ms / 60_000)} minutes`
    : `in about ${Math.round(ms / hourMs)} hours`
}

/** Rules about records that a group never gets. */
export const lossRules: readonly Rule[] = [
  rule({
    name: 'UnreadRecordsDeleted',
    when: 'retention or DeleteRecords has removed more than `records` records that a group had not committed, unless the group has been inactive for `abandonedHours` hours. The alert resolves when the offsets are reset, or when the consumers have moved on. While they stay close to the retention, it resolves only `withinSeconds` seconds after the last loss',
    severity: 'critical',
    thresholds: { records: 0, withinSeconds: 300, abandonedHours: 72 },
    causes: [],
    impact: harm(
      85,
      (verb, { labels, value }) =>
        `Group ${labels.group} ${verb('has lost', 'lost')} ${value === null ? 'some records' : counted(value, 'record')} that it had not read`,
    ),
    silencedBy: 'own process',
    topics: ({ groups }, { group }) => groups?.[group!]?.lost?.topics ?? [],
    advice:
      'Kafka no longer has these records: produce them again, or restore them from a backup. Raise the retention of the topic to stop further losses. Then reset the offsets of the group to the earliest record, because auto.offset.reset=latest would skip the remaining records, too.',
    find: (view, limits) =>
      groupsInUse(view, limits.abandonedHours).flatMap(({ group, lost, belowStart }) => {
        if (lost === undefined || lost.records <= limits.records) return []
        const isOver = lost.hasEnded || view.wallMs - lost.ts > limits.withinSeconds * 1000
        if (belowStart === undefined && isOver) return []
        return {
          labels: { group },
          summary: `Retention or DeleteRecords removed ${counted(lost.records, 'record')} of ${listed(lost.topics)} before group ${group} read them`,
          value: lost.records,
          notes: notesAbout(shortenedRetention(view, lost.topics, lost.waitedMs, lost.ts)),
        }
      }),
  }),
  rule({
    name: 'JobsDropped',
    when: 'a share group without a dead letter queue has dropped jobs at its delivery limit within the last `withinSeconds` seconds. Jobs that a worker rejects do not count',
    severity: 'critical',
    thresholds: { withinSeconds: 600 },
    causes: [],
    impact: harm(
      84,
      (verb, { labels }) =>
        `Group ${labels.group} ${verb('has given', 'gave')} up jobs that no worker finished`,
    ),
    silencedBy: 'own process',
    topics: ({ groups }, { group }) => groups?.[group!]?.dropped?.topics ?? [],
    advice:
      "The brokers' logs name the offsets of these jobs, which stay in their topic until its retention ends. Look for the cause in the workers' logs, and give the group a dead letter queue with errors.deadletterqueue.topic.name.",
    find: ({ groups, wallMs }, { withinSeconds }) =>
      listsOf(groups).behind.flatMap(({ group, dropped }) => {
        if (dropped === undefined || wallMs - dropped.ts > withinSeconds * 1000) return []
        const summary = `Share group ${group} has dropped ${counted(dropped.records, 'job')} of ${listed(dropped.topics)} that kept failing`
        return { labels: { group }, summary, value: dropped.records }
      }),
  }),
  rule({
    name: 'NewDeadLetters',
    when: 'a topic has received a dead letter within the last `withinSeconds` seconds',
    severity: 'warning',
    thresholds: { withinSeconds: 3_600 },
    causes: [],
    impact: null,
    silencedBy: 'own process',
    topics: ({ brokers }, { topic }) =>
      brokers?.deadLetters?.filter(entry => entry.topic === topic).map(({ source }) => source) ?? [],
    advice:
      'The headers of a dead letter say why its record has failed. Fix the cause, and then replay the dead letters.',
    find: ({ brokers, wallMs }, { withinSeconds }) =>
      (brokers?.deadLetters ?? [])
        .filter(({ ts }) => wallMs - ts <= withinSeconds * 1000)
        .map(({ topic, source }) => ({
          labels: { topic },
          summary: `Topic ${topic} has new dead letters, from ${source}`,
          facts: { topics: [source] },
        })),
  }),
  rule({
    name: 'UnreadRecordsExpiring',
    when: 'the oldest unread record of a group has used more than `above` (0 to 1) of retention.ms or retention.bytes, unless the group is catching up or has been inactive for `abandonedHours` hours',
    severity: 'warning',
    forSeconds: 10,
    thresholds: { above: 0.5, abandonedHours: 168 },
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'Raise the retention of the topic now, which buys time. Then start or speed up the consumers of the group.',
    find: (view, { above, abandonedHours }) =>
      groupsInUse(view, abandonedHours).flatMap(
        ({ group, expiry, verdict, trend, stalledMs, belowStart, lost, members }) => {
          const isCatchingUp = members > 0 && trend?.direction === 'shrinking' && stalledMs === undefined
          const isLosing = belowStart !== undefined && lost?.topics.some(topic => topic === expiry?.topic)
          if (expiry === undefined || expiry.share <= above || isLosing) return []
          const { topic, setting, leftMs, waitedMs } = expiry
          return {
            labels: { group },
            summary: `Group ${group} can lose unread records of ${topic} to ${setting} ${timeLeft(leftMs)}`,
            value: Math.round(leftMs / 1000),
            // A new group that reads a topic from its start is always close to the retention.
            isExcused: isCatchingUp || verdict === 'new',
            notes: notesAbout(shortenedRetention(view, [topic], waitedMs, view.wallMs, setting)),
          }
        },
      ),
  }),
  rule({
    name: 'OffsetBeyondEnd',
    when: 'a committed offset of a group is beyond the end of its log, unless the group has been inactive for `abandonedHours` hours',
    severity: 'warning',
    // A new leader's high watermark can be behind for a moment.
    forSeconds: 10,
    thresholds: { abandonedHours: 72 },
    causes: [],
    impact: harm(
      70,
      (verb, { detail, labels }) => `Group ${labels.group} ${verb('can', 'could')} miss records of ${detail}`,
    ),
    silencedBy: 'own process',
    advice:
      'The topic was recreated or truncated, or the offset comes from another cluster. Consumers can skip the records below that offset, although the lag is 0. Stop them, and reset the offsets of the group.',
    find: (view, { abandonedHours }) =>
      groupsInUse(view, abandonedHours).flatMap(({ group, beyondEnd }) => {
        if (beyondEnd === undefined) return []
        const { topic, partition, offset, end } = beyondEnd
        const summary = `Group ${group} has committed offset ${offset} of ${topic}-${partition}, but the log ends at ${end}`
        return { labels: { group }, summary, value: offset - end, notes: { detail: topic } }
      }),
  }),
]
