// Pure functions that describe the diagnosis of an incident and suggest the next steps.
import { subjectsOf } from '@vivarium/monitor/internal'
import { failedIn } from '@vivarium/monitor/silencing'
import type { Failure, IncidentStatus } from '../api/incidents.ts'
import { dateTime } from './format.ts'

export interface Step {
  text: string
  command?: string | undefined
  /** A link to the dashboard page that helps the user follow this advice. */
  action?: { text: string; path: string[]; query?: Record<string, string> } | undefined
}

interface Deployment {
  /** The `restartCommand` setting of dashboard.json. */
  restartCommand: string | undefined
  /** Whether the user may change the cluster from the dashboard. */
  mayAdminister: boolean
}

export function failureInWords({ kind, logEndsAt, entry }: Failure, nowMs: number): string {
  const at = dateTime(entry?.ts ?? logEndsAt ?? 0, nowMs)
  switch (kind) {
    case 'error':
      return `It logged a fatal error at ${at}.`
    case 'shutdown':
      return `It was shut down gracefully at ${at}, and was not started again in time.`
    case 'killed':
      return `Its log ends at ${at} without a shutdown: it was killed, or ran out of memory.`
    case 'exited':
      return logEndsAt === null
        ? 'Nothing listened on its port, so the process had exited. The monitor has no log entries that could show why.'
        : `Its log ends at ${at} without an error: it was stopped or killed. Apache ZooKeeper logs neither.`
    case 'frozen':
      return `${logEndsAt === null ? 'Requests' : `Its log ends at ${at}, and requests`} timed out: the process hung, or its machine was down or cut off.`
    case 'unreachable':
      return 'It kept logging while requests timed out: it was cut off from the network, or overloaded.'
    case 'unregistered':
      return 'The process was running, but was not registered in the cluster.'
  }
}

const remedies: Record<Failure['kind'], (name: string) => string> = {
  error: name => `Fix the error that ${name} has logged, and then start it.`,
  shutdown: name => `Start ${name}. If it was stopped for maintenance, silence this alert instead.`,
  killed: name => `Start ${name}. On its machine, \`dmesg\` shows whether it ran out of memory.`,
  exited: name => `Read the end of the log of ${name} on its machine, and start it.`,
  frozen: name =>
    `Check the machine of ${name}, its network and its disks. If the process hangs, restart it.`,
  unreachable: name => `Check the network and the firewall in front of ${name}, and the load on its machine.`,
  unregistered: name => `If ${name} is not just starting, its log says why it cannot register.`,
}

/** Returns a suggested action for each cause of the incident that is still active. */
export function stepsFor(
  { causes, openCauses, present }: IncidentStatus,
  failures: readonly Failure[],
  { restartCommand, mayAdminister }: Deployment,
): Step[] {
  if (present === null) return []
  const open = causes.filter(({ fingerprint }) => openCauses.includes(fingerprint))
  if (open.length === 0) return [{ text: 'The cause has ended. Wait for the cluster to recover.' }]
  return open.map(cause => {
    const failure = failures.find(({ server }) => server === failedIn(cause))
    if (failure === undefined)
      return {
        text: cause.annotations.advice,
        command: cause.annotations.undo,
        action: actionFor(cause, mayAdminister),
      }
    const { kind, server } = failure
    // The user pastes the restart command into a shell, so no command is offered if the server's name has
    // special characters.
    const offersRestart = kind !== 'unreachable' && kind !== 'unregistered' && /^\w[\w.:-]*$/.test(server)
    return {
      text: remedies[kind](server),
      command: offersRestart ? restartCommand?.replaceAll('{name}', server) : undefined,
    }
  })
}

/** The rules whose findings ZooKeeper's clients can cause, even if the alert names none of them. */
const causedByClients =
  /^(OutstandingRequests|LatencyHigh|PendingSyncs|Connections(High|Rejected)|FileDescriptors|ZnodeCount|DataSize|WatchCount|LargeAnswers|QuotaExceeded|EphemeralsDrop|SessionsExpired|SessionExpiryBurst)$/

function actionFor(alert: IncidentStatus['alert'], mayAdminister: boolean): Step['action'] {
  const { rule, annotations } = alert
  const labels = subjectsOf(alert)
  const hasCulprit =
    (annotations.client ?? annotations.path) !== undefined && !labels.server?.startsWith('broker-')
  if (mayAdminister && (hasCulprit || causedByClients.test(rule)))
    return { text: 'Show the clients', path: ['zookeeper', 'clients'] }
  if (labels.connector !== undefined) return { text: 'Show the connectors', path: ['connectors'] }
  if (labels.group !== undefined) return { text: 'Open the group', path: ['groups', labels.group] }
  if (labels.topic !== undefined)
    return { text: 'Open the topic', path: ['topics', labels.topic, 'partitions'] }
  // These alerts have a detail if other files than the partitions have filled the disk.
  if (/^(BrokerDiskFull|DiskReserveReached)$/.test(rule) && annotations.detail === undefined)
    return { text: 'Show the largest topics', path: ['topics'], query: { sort: 'size', descending: 'true' } }
  if (/^(OfflinePartitions|UnderMinIsr|UnderReplicated)$/.test(rule))
    return {
      text: 'Show the affected topics',
      path: ['topics'],
      query: { sort: 'trouble', descending: 'true' },
    }
  if (rule.startsWith('Controller')) return { text: 'Show the controllers', path: ['brokers'] }
  if (!mayAdminister) return undefined
  if (rule === 'LeadersNotPreferred') return { text: 'Elect preferred leaders', path: ['brokers'] }
  if (/^(LeadersUneven|DisksUneven|BrokerBusy|RequestsWait)$/.test(rule))
    return { text: 'Reassign partitions', path: ['brokers', 'moves'] }
  return undefined
}
