import type { Trouble } from '../../records.ts'
import { topicsOfPartitions } from '../facts.ts'
import { anyTopic } from '../relations.ts'
import { type Declaration, type Finding, percent, type Rule, rule } from '../rule.ts'

/** The singular and plural endings of a sentence about partitions. */
export type OneOrMany = readonly [singular: string, plural: string]

/** One finding about all affected partitions, which names some of them. */
export function findingAbout({ count, names }: Trouble, [singular, plural]: OneOrMany): Finding {
  const shown = names.slice(0, 5)
  const more = count > shown.length ? ` and ${count - shown.length} more` : ''
  const what = count === 1 ? `partition ${singular}` : `partitions ${plural}`
  return {
    summary: `${count} ${what}: ${shown.join(', ')}${more}`,
    value: count,
    facts: { topics: topicsOfPartitions(shown) },
  }
}

export function topicsIn(trouble: Trouble | undefined): string[] {
  if (trouble === undefined) return []
  const named = topicsOfPartitions(trouble.names)
  return trouble.count > trouble.names.length ? [...named, anyTopic] : named
}

/** A rule about partitions whose settings are risky, whether or not all brokers are up. */
function partitionsWith(
  kind: 'singleCopy' | 'needAll',
  { summarize, ...rest }: Omit<Declaration, 'severity'> & { summarize: OneOrMany },
): Rule {
  return rule({
    ...rest,
    severity: 'info',
    forSeconds: 3_600,
    topics: ({ brokers }) => topicsIn(brokers?.[kind]),
    find: ({ brokers }) => {
      const trouble = brokers?.[kind]
      return trouble === undefined || trouble.count === 0 ? [] : [findingAbout(trouble, summarize)]
    },
  })
}

/** Rules about how partitions and their leaders are spread over the brokers. */
export const layoutRules: readonly Rule[] = [
  partitionsWith('singleCopy', {
    name: 'SingleCopy',
    when: 'a partition has one replica in a cluster of at least 3 brokers',
    summarize: [
      'is lost if one disk fails, because it has no second replica',
      'are lost if one disk fails, because they have no second replica',
    ],
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      "Raise the topics' replication factor with *Reassign partitions* on the Brokers page, or with kafka-reassign-partitions. New topics get three replicas, unless their creator or default.replication.factor asks for fewer.",
  }),
  partitionsWith('needAll', {
    name: 'NoSpareReplica',
    when: '`min.insync.replicas` of a replicated partition equals its number of replicas, in a cluster of at least 3 brokers',
    summarize: [
      'rejects writes with acks=all whenever a broker is down: min.insync.replicas equals the replication factor',
      'reject writes with acks=all whenever a broker is down: min.insync.replicas equals the replication factor',
    ],
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'Every broker restart blocks their producers. Lower min.insync.replicas of the topics to one less than their replication factor, or add a replica.',
  }),
  rule({
    name: 'LeadersNotPreferred',
    when: 'the share of partitions whose preferred replica is up but does not lead exceeds `above` (0 to 1)',
    severity: 'warning',
    forSeconds: 1_800,
    thresholds: { above: 0.1 },
    causes: ['kafka'],
    impact: null,
    silencedBy: 'any broker',
    advice:
      'Leadership is imbalanced. Run kafka-leader-election.sh --election-type preferred --all-topic-partitions.',
    find: ({ brokers }, { above }) => {
      if (brokers === null || brokers.partitions === 0) return []
      const value = brokers.notPreferred / brokers.partitions
      const summary = `${percent(value)} of the partitions are not led by their preferred replica`
      return value > above ? [{ summary, value }] : []
    },
  }),
  rule({
    name: 'LeadersUneven',
    when: 'a broker leads at least `partitions` partitions, and more than `timesMean` times the mean',
    severity: 'info',
    forSeconds: 1_800,
    thresholds: { timesMean: 1.5, partitions: 30 },
    causes: ['kafka'],
    impact: null,
    silencedBy: 'any broker',
    advice:
      'Reassign some partitions to other brokers. *Reassign partitions* on the Brokers page and kafka-reassign-partitions can both propose a plan.',
    find: ({ brokers }, { timesMean, partitions }) => {
      const up = brokers?.brokers.filter(({ isUp }) => isUp) ?? []
      const mean = up.reduce((sum, { leads }) => sum + leads, 0) / up.length
      return up
        .filter(({ leads }) => leads >= partitions && leads > mean * timesMean)
        .map(({ id, leads }) => ({
          labels: { broker: `broker-${id}` },
          summary: `broker-${id} leads ${leads} partitions; the mean is ${Math.round(mean)}`,
          value: leads,
        }))
    },
  }),
  rule({
    name: 'DisksUneven',
    when: 'the disk usage of a broker exceeds `above` (0 to 1), and `timesMean` times the mean',
    severity: 'info',
    forSeconds: 1_800,
    thresholds: { timesMean: 1.5, above: 0.5 },
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'The fullest disk stops its broker while others have room. Reassign large partitions to other brokers: the Topics page sorts topics by size, and *Reassign partitions* on the Brokers page proposes a plan.',
    find: ({ brokers }, { timesMean, above }) => {
      const disks = (brokers?.brokers ?? []).flatMap(({ id, disk }) =>
        disk === null ? [] : [{ id, used: 1 - disk.freeBytes / disk.totalBytes }],
      )
      const mean = disks.reduce((sum, { used }) => sum + used, 0) / disks.length
      return disks
        .filter(({ used }) => used > above && used > mean * timesMean)
        .map(({ id, used }) => ({
          labels: { broker: `broker-${id}` },
          summary: `The disk of broker-${id} is ${percent(used)} full; the mean of all brokers is ${percent(mean)}`,
          value: used,
        }))
    },
  }),
]
