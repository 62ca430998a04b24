import { type Cluster, KafkaError, readTopics } from '@vivarium/kafka-client'
import { type AlertRecord, alerts } from '@vivarium/kafka-client/monitoring'
import { tryParseJson } from '@vivarium/platform/internal/base'
import { type Finding, warning } from './finding.ts'

const rules = ['JobsDropped', 'NewDeadLetters']
/** A firing alert is among the newest records, and a topic of the same name in a cluster without a monitor may be huge. */
const maxRecords = 10_000

/** Repeats the monitor's alerts about failed jobs. One look at the cluster cannot tell new failures from old ones. */
export async function examineFailedJobs(cluster: Cluster): Promise<Finding[]> {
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
  return [...newest.values()].flatMap(alert =>
    alert?.state === 'firing' && alert.annotations
      ? warning('jobs', alert.annotations.summary, alert.annotations.advice)
      : [],
  )
}
