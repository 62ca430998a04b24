import type { FailingJobs } from '../../records/groups.ts'
import { counted, type Finding, type Rule, rule } from '../rule.ts'
import type { View } from '../view.ts'
import { groupsInUse, timeLeft } from './loss-rules.ts'

/** With fewer deliveries, the next one may well succeed, as when a group works off an old backlog. */
const urgentDeliveries = 5

/** Rules about the jobs of share groups. */
export const queueRules: readonly Rule[] = [
  rule({
    name: 'JobKeepsFailing',
    when: 'a share group without a delivery limit has delivered a job `deliveries` times, and no worker has finished it. It is only a warning until the oldest unfinished job has used `retentionShare` (0 to 1) of its retention. From then on, five deliveries are enough. It ends when the group has been inactive for `abandonedHours` hours',
    severity: 'critical',
    forSeconds: 60,
    // A new leader of the partition needs a moment to load its jobs.
    keepSeconds: 20,
    thresholds: { deliveries: 10, retentionShare: 0.5, abandonedHours: 168 },
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      "The job is kept and retried while the other jobs go on, until retention deletes it. Look for the cause in the workers' logs. If the job can never succeed, run the command in the summary, or use the group's page in the dashboard. That moves this one job to a dead-letter topic, while the workers run. `vivarium queues failing` lists all such jobs.",
    find: (view, { deliveries, retentionShare, abandonedHours }) =>
      groupsInUse(view, abandonedHours).flatMap(({ group, failing = [] }) =>
        failing.flatMap(jobs => {
          const isExpiring =
            (jobs.retention?.share ?? 0) > retentionShare && jobs.deliveries >= urgentDeliveries
          return isExpiring || jobs.deliveries >= deliveries ? findingOf(view, group, jobs, isExpiring) : []
        }),
      ),
  }),
]

function findingOf(view: View, group: string, jobs: FailingJobs, isExpiring: boolean): Finding {
  const { topic, partition, offset, deliveries, count, retention } = jobs
  const others = count > 1 ? `, and ${counted(count - 1, 'other job')} there` : ''
  const deadline = isExpiring
    ? ` Retention can delete unfinished jobs ${timeLeft(retention!.leftMs ?? 0)}.`
    : ''
  const address = view.brokers?.brokers.find(broker => broker.isUp && broker.address !== null)?.address
  const command = `vivarium queues move-job --group ${shellWord(group)} --job ${topic}-${partition}@${offset}`
  return {
    // An alert keeps its severity, so the page is an alert of its own.
    labels: { group, topic, partition: String(partition), ...(isExpiring && { retention: 'ending' }) },
    summary: `Share group ${group} keeps retrying offset ${offset} of ${topic}-${partition} (${deliveries} deliveries)${others}.${deadline} To move it aside: ${command}${address == null ? '' : ` --bootstrap-server ${shellWord(address)}`}`,
    value: deliveries,
    // If the monitor may not read the retention, it cannot tell how much time is left.
    ...(retention !== undefined && !isExpiring && { maxSeverity: 'warning' as const }),
    isUrgent: isExpiring,
    facts: { record: { topic, partition, offset }, topics: [topic] },
  }
}

function shellWord(text: string): string {
  return /^[\w.:@/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
}
