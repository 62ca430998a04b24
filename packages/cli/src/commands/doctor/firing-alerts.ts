import { rejectedUsersAlert } from '@vivarium/dashboard/internal/users'
import { type Cluster, KafkaError, readTopics } from '@vivarium/kafka-client'
import { type AlertRecord, alerts } from '@vivarium/kafka-client/monitoring'
import { tryParseJson } from '@vivarium/platform/internal/base'
import { type Finding, problem, some, warning } from './finding.ts'

const damageRule = 'RecordsDamaged'
const jobRules = ['JobsDropped', 'NewDeadLetters']
const rules = [...jobRules, damageRule, rejectedUsersAlert, 'MonitorDegraded', 'CertificateRejected']
/** A firing alert is among the newest records, and a topic of the same name in a cluster without a monitor may be huge. */
const maxRecords = 10_000

/**
 * Repeats the monitor's alerts about failed jobs, damaged records and rejected files. One look at the cluster cannot
 * tell new failures from old ones, the brokers' metadata does not show damage, and the files may be on other machines.
 */
export async function examineFiringAlerts(cluster: Cluster): Promise<Finding[]> {
  const newest = new Map<string, Partial<AlertRecord> | undefined>()
  try {
    await cluster.refresh([alerts.name])
    if (cluster.leaderOf(alerts.name, 0) === null) return []
    for await (const records of readTopics(cluster, [{ topic: alerts.name, last: maxRecords }], {
      untilEnd: true,
    }))
      for (const { key, value } of records) {
        const alert: Partial<AlertRecord> | undefined = tryParseJson(`${value}`)
        if (rules.includes(alert?.rule ?? '')) newest.set(`${key}`, alert)
      }
  } catch (error) {
    // Other findings report a topic that is unavailable, and a user need not be allowed to read the alerts.
    if (error instanceof KafkaError) return []
    throw error
  }
  const firing = [...newest.values()].flatMap(alert => (alert?.state === 'firing' ? [alert] : []))
  const jobs = firing.flatMap(({ rule, annotations }) =>
    jobRules.includes(rule!) && annotations ? warning('jobs', annotations.summary, annotations.advice) : [],
  )
  return [
    ...examineDamage(firing.filter(({ rule }) => rule === damageRule)),
    ...jobs,
    ...firing.flatMap(examineRejection),
  ]
}

function examineRejection({ rule, labels, annotations }: Partial<AlertRecord>): Finding[] {
  if (annotations === undefined) return []
  if (rule === rejectedUsersAlert)
    return [
      problem(
        'dashboard',
        annotations.summary,
        'correct the file; `vivarium doctor <users file>` says what is wrong',
      ),
    ]
  const [text, fix = 'correct the file'] = annotations.summary.split('. Fix: ')
  if (rule === 'CertificateRejected') return [problem('certificates', text!, fix)]
  return rule === 'MonitorDegraded' && labels?.part === 'settings' ? [problem('monitor', text!, fix)] : []
}

function examineDamage(firing: readonly Partial<AlertRecord>[]): Finding[] {
  if (firing.length === 0) return []
  // Each replica has an alert of its own.
  const ranges = new Set(
    firing.map(({ labels }) => `offsets ${labels?.offsets} of ${labels?.topic}-${labels?.partition}`),
  )
  return [
    problem(
      'damaged records',
      `no running replica has a good copy of ${some([...ranges])}`,
      'start any replica that is down. Otherwise give up the records with `vivarium skip-damaged`',
    ),
  ]
}
