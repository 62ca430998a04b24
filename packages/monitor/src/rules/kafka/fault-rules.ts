import type { BrokerFault, FaultKind } from '../../records.ts'
import { type Declaration, type Finding, type Rule, rule } from '../rule.ts'
import { serving, type View } from '../view.ts'

type Describe = (labels: BrokerFault['labels'], broker: string) => Pick<Finding, 'labels' | 'summary'>

/** Creates a rule that raises an alert for each fault of the given kind that a live broker reports. */
function faultRule(kind: FaultKind, declared: Declaration, describe: Describe): Rule {
  return rule({ ...declared, find: view => findFaults(view, kind, describe) })
}

function findFaults({ brokers }: View, kind: FaultKind, describe: Describe): Finding[] {
  return (brokers?.brokers ?? []).flatMap(({ id, isUp, faults = [] }) =>
    faults
      .filter(fault => isUp && fault.kind === kind)
      .map(({ labels }) => ({ ...describe(labels, `broker-${id}`), value: null })),
  )
}

/** Rules about faults that only Vivarium's servers report. */
export const faultRules: readonly Rule[] = [
  faultRule(
    'hanging-transaction',
    {
      name: 'HangingTransaction',
      when: 'a partition has an open transaction that no coordinator will end, and that its leader cannot safely abort',
      severity: 'critical',
      forSeconds: 0,
      // Keep the alert open across a leader change, because the new leader needs two checks to detect the
      // transaction again.
      keepSeconds: 60,
      causes: [],
      impact: null,
      silencedBy: 'own process',
      advice:
        'Consumers with read_committed are blocked by this transaction. A broker has lost records, perhaps including the commit marker, so the transaction may be committed in other partitions. Save its records with a read_uncommitted consumer, abort the transaction with the command in the summary, and produce the records again if the application had committed them; see docs/concepts/exactly-once.md.',
    },
    ({ topic = '', partition = '', producer_id: producer = '', start_offset: offset }) => ({
      labels: { topic, partition, producer },
      summary: `A hanging transaction of producer ${producer} blocks ${topic}-${partition}. To abort it: kafka-transactions.sh --bootstrap-broker HOST:PORT abort --topic ${topic} --partition ${partition} --start-offset ${offset}`,
    }),
  ),
  faultRule(
    'dead-letters-failing',
    {
      name: 'DeadLettersFailing',
      when: "a broker cannot write to a share group's dead-letter topic, or has dropped dead letters in the last five minutes",
      severity: 'critical',
      // Wait before firing, because a leader election in the dead letter topic makes a few writes fail.
      forSeconds: 15,
      causes: [],
      impact: null,
      silencedBy: 'own process',
      advice:
        "The group keeps its records, and stalls until the topic is available, is configured correctly and accepts them. The broker's `/health` names the topic and the error.",
    },
    ({ group = '' }) => ({
      labels: { group },
      summary: `The dead letters of share group ${group} cannot be written`,
    }),
  ),
  faultRule(
    'disk-full',
    {
      name: 'DiskReserveReached',
      when: 'a log directory has only its reserved space left, so that the broker rejects writes to it',
      severity: 'critical',
      forSeconds: 0,
      causes: ['disk'],
      impact: null,
      silencedBy: 'own process',
      advice:
        'Lower retention.ms or retention.bytes of large topics, delete a topic, or enlarge the disk. Consumers keep working in the meantime, and writes resume without a restart.',
    },
    ({ path = '' }, broker) => ({
      labels: { broker, path },
      summary: `${broker} has no space for new records in ${path}`,
    }),
  ),
  faultRule(
    'disk-hung',
    {
      name: 'DiskHung',
      when: 'a log directory completes no writes, and its broker has not been fenced',
      severity: 'critical',
      forSeconds: 5,
      causes: [],
      impact: null,
      silencedBy: 'own process',
      advice:
        'Check the kernel log and the volume. If the disk does not recover, kill the broker, so that other replicas take over.',
    },
    ({ path = '' }, broker) => ({
      labels: { broker, path },
      summary: `The disk of ${path} on ${broker} hangs`,
    }),
  ),
  faultRule(
    'log-damaged',
    {
      name: 'LogDamaged',
      when: 'a broker has damaged segments or indexes, or has repaired some in the last five minutes',
      severity: 'warning',
      forSeconds: 0,
      causes: [],
      impact: null,
      silencedBy: 'own process',
      advice:
        "The broker repairs them from other copies, and its log names the files. Check the drive's SMART data and the machine's memory, and replace the disk if this recurs.",
    },
    ({ state }, broker) => ({
      labels: { broker },
      summary: `${broker} has found damaged files, which are ${state}`,
    }),
  ),
  faultRule(
    'log-unrepairable',
    {
      name: 'RecordsDamaged',
      when: 'no running replica and no remote segment has a good copy of some records',
      severity: 'critical',
      forSeconds: 0,
      causes: [],
      impact: null,
      silencedBy: 'own process',
      advice:
        'Consumers are blocked at these offsets. Start any replica that is down, because it may have intact copies of the records. Otherwise run the command in the summary, which skips the records permanently.',
    },
    ({ topic = '', partition = '', offsets = '' }, broker) => ({
      labels: { broker, topic, partition, offsets },
      summary: `Offsets ${offsets} of ${topic}-${partition} cannot be repaired. To skip them: vivarium skip-damaged --topic ${topic} --partition ${partition} --offsets ${offsets}`,
    }),
  ),
  faultRule(
    'records-truncated',
    {
      name: 'RecordsTruncated',
      when: 'a follower has truncated acknowledged records in the last five minutes, because its leader lacks them',
      severity: 'critical',
      forSeconds: 0,
      causes: [],
      impact: null,
      silencedBy: 'own process',
      advice:
        'The leader came from an unclean election, or from an older snapshot of its volume. The log of this broker names the files in which it has saved the records; see "Truncated records" in docs/guides/disks.md.',
    },
    (_, broker) => ({
      labels: { broker },
      summary: `${broker} has truncated acknowledged records that their leader lacks`,
    }),
  ),
  rule({
    name: 'BackgroundTaskFailed',
    when: 'a background task of a broker or a ZooKeeper server, such as replication, retention or a snapshot, has hit a bug',
    severity: 'critical',
    forSeconds: 0,
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      "The server keeps running, but the task may have stopped, or may fail at each retry. Report the stack trace in the server's log, and restart the server to start the task again.",
    find: view => [
      ...findFaults(view, 'task-failed', ({ task = '' }, broker) => ({
        labels: { broker, task },
        summary: `The background task "${task}" of ${broker} has hit a bug`,
      })),
      ...serving(view)
        .filter(({ values }) => (values.failed_background_tasks ?? 0) > 0)
        .map(({ server }) => ({
          labels: { server },
          summary: `A background task of ${server} has hit a bug`,
          value: null,
        })),
    ],
  }),
  faultRule(
    'rebalance-waiting',
    {
      name: 'RebalanceWaiting',
      when: 'a rebalance or drain cannot continue, for example because the replicas do not fit on the remaining disks',
      severity: 'warning',
      forSeconds: 300,
      causes: [],
      impact: null,
      silencedBy: 'own process',
      advice:
        '`vivarium rebalance --status` prints the reason and the fix. The rebalance continues by itself once the obstacle is gone.',
    },
    () => ({ labels: {}, summary: 'A rebalance or drain cannot continue' }),
  ),
  faultRule(
    'backup-never-succeeded',
    {
      name: 'BackupNeverSucceeded',
      when: 'a backup of the cluster has failed or was killed, and no backup has ever succeeded',
      severity: 'warning',
      forSeconds: 10,
      causes: [],
      impact: null,
      silencedBy: 'own process',
      advice:
        'Nothing can be restored. Check the output of the job that runs vivarium backup; see docs/guides/backup.md. If the cluster needs no backup, delete the znode /admin/last_backup.',
    },
    () => ({ labels: {}, summary: 'A backup has failed, and the cluster has never been backed up' }),
  ),
]
