/**
 * Keeps the dashboard's users from forging or erasing entries of the audit log, whatever their role.
 *
 * `may` refuses every change that names the topic. Two ways to it name no topic in the request, and are checked where
 * they become known: the header of a dead letter, which chooses the target of a replay, and the topic's znodes.
 * The rule holds even in a dashboard without an audit log, because another dashboard of the cluster may have one.
 */
import { RequestError } from '../http.ts'
import { auditTopic } from './user.ts'

export const auditTopicProblem = `${auditTopic} holds the audit log, which only the dashboard itself may change`

/** The znodes with the topic's configuration and partitions, and the znode that orders its deletion, below any chroot. */
const ofAuditTopic = new RegExp(`/(config/topics|brokers/topics|admin/delete_topics)/${auditTopic}(/|$)`)

export function protectAuditTopic(target: string): void {
  if (target === auditTopic) throw new RequestError(403, `The topic ${auditTopicProblem}`)
}

export function protectAuditZnodes(changed: readonly string[]): void {
  const path = changed.find(candidate => ofAuditTopic.test(candidate))
  if (path !== undefined)
    throw new RequestError(403, `Nothing was changed, because of ${path}: the topic ${auditTopicProblem}`)
}
