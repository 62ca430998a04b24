import type { Trouble } from '../records.ts'
import { type Finding, type Rule, rule } from './rule.ts'

/** Ends of a sentence about one partition, and about several. */
export type OneOrMany = readonly [one: string, many: string]

/** One finding about all partitions in trouble. It names some of them. */
export function findingAbout({ count, names }: Trouble, [one, many]: OneOrMany): Finding {
  const shown = names.slice(0, 5)
  const more = count > shown.length ? ` and ${count - shown.length} more` : ''
  const what = count === 1 ? `partition ${one}` : `partitions ${many}`
  return { labels: {}, summary: `${count} ${what}: ${shown.join(', ')}${more}`, value: count }
}

/** A rule about partitions whose settings are risky, whether or not all brokers are up. */
function partitionsWith(
  kind: 'singleCopy' | 'needAll',
  { says, ...rest }: Pick<Rule, 'name' | 'when' | 'advice'> & { says: OneOrMany },
): Rule {
  return rule({
    ...rest,
    severity: 'info',
    forSeconds: 3_600,
    find: ({ brokers }) => {
      const trouble = brokers?.[kind]
      return trouble === undefined || trouble.count === 0 ? [] : [findingAbout(trouble, says)]
    },
  })
}

/** Rules about how partitions and their leaders are spread over the brokers. */
export const layoutRules: readonly Rule[] = [
  partitionsWith('singleCopy', {
    name: 'SingleCopy',
    when: 'a partition has one replica in a cluster of at least 3 brokers',
    says: [
      'is lost if one disk fails, because it has no second replica',
      'are lost if one disk fails, because they have no second replica',
    ],
    advice:
      'Give the topics more replicas: *Move partitions* on the Brokers page, or kafka-reassign-partitions. For new topics, set default.replication.factor=3.',
  }),
  partitionsWith('needAll', {
    name: 'NoSpareReplica',
    when: '`min.insync.replicas` of a replicated partition equals its number of replicas, in a cluster of at least 3 brokers',
    says: [
      'refuses writes with acks=all whenever a broker is down: min.insync.replicas is as high as the number of replicas',
      'refuse writes with acks=all whenever a broker is down: min.insync.replicas is as high as the number of replicas',
    ],
    advice:
      'Each restart of a broker stops their producers. Lower min.insync.replicas of the topics to one less than their replicas, or give them one more replica.',
  }),
  rule({
    name: 'LeadersNotPreferred',
    when: 'the share of partitions whose preferred replica is up but does not lead exceeds `above` (0 to 1)',
    severity: 'warning',
    forSeconds: 1_800,
    thresholds: { above: 0.1 },
    advice: 'Some brokers do the work of others. Run kafka-leader-election --election-type PREFERRED.',
    find: ({ brokers }, { above }) => {
      if (brokers === null || brokers.partitions === 0) return []
      const value = brokers.notPreferred / brokers.partitions
      const share = Math.round(value * 100)
      return value > above
        ? [{ labels: {}, summary: `${share} % of the partitions are not led by their first replica`, value }]
        : []
    },
  }),
  rule({
    name: 'LeadersUneven',
    when: 'a broker leads at least `partitions` partitions, and more than `timesMean` times the mean',
    severity: 'info',
    forSeconds: 1_800,
    thresholds: { timesMean: 1.5, partitions: 30 },
    advice:
      'Move some partitions to other brokers: *Move partitions* on the Brokers page has a plan, and so has kafka-reassign-partitions.',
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
    when: 'the used share of the disk of a broker exceeds `above` (0 to 1), and `timesMean` times the mean',
    severity: 'info',
    forSeconds: 1_800,
    thresholds: { timesMean: 1.5, above: 0.5 },
    advice:
      'The fullest disk stops its broker while others have room. Move large partitions away from it: the Topics page sorts topics by size, and *Move partitions* on the Brokers page has a plan.',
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

function percent(ratio: number): string {
  return `${Math.round(ratio * 100)} %`
}
