import type { Alerter } from '../alerts/alerter.ts'
import type { Handover } from '../alerts/handover.ts'
import type { AlertRecord } from '../records.ts'
import { hashOf } from '../rules/hash.ts'
import type { View } from '../rules/view.ts'
import type { StatusBoard } from '../status-board.ts'
import type { PairMember } from './pair.ts'

/** The state that the standby copies from the active monitor. */
export interface Shared {
  handover: Handover
  history: readonly AlertRecord[]
  unpublished: readonly AlertRecord[]
}

interface Publishing {
  /** Returns the alert transitions that have not been written to Kafka yet. */
  unpublished(): readonly AlertRecord[]
  /** Restarts the publisher for the monitor's new role. */
  republish(isActive: boolean, unpublished: readonly AlertRecord[]): void
  /** Updates the Kafka topic of open alerts to match this monitor's state. */
  reconcile(): void
}

/**
 * The interval at which alert summaries are sent to the standby. Summaries change too often to send every
 * change.
 */
const detailsMs = 10_000

/** Adapts the alerter, the status board and the publisher to the interface that `Pair` needs. */
export function pairMemberOf(
  alerter: Alerter,
  board: StatusBoard,
  publishing: Publishing,
): PairMember<Shared> {
  const { notifier } = alerter
  let inherited: readonly AlertRecord[] | null = null
  return {
    report: () => ({
      reach: reachIn(alerter.view),
      isUndelivering: Object.values(notifier.receivers.troubles).some(({ isUnreachable }) => isUnreachable),
      problems: problemsIn(alerter.view),
      silences: notifier.silencesToSave.filter(([, { ts }]) => ts !== undefined),
    }),
    get version() {
      const { nowMs, open, incidents, unsent, undelivered, claimed } = alerter.handover
      const outline = [
        Object.entries(open).map(([fingerprint, { state }]) => [fingerprint, state]),
        incidents.map(({ attached, calmSinceMs, isResolved }) => [attached.length, calmSinceMs, isResolved]),
        [unsent.length, undelivered.map(([, alerts]) => alerts.length), claimed.at(-1)],
        Math.floor(nowMs / detailsMs),
      ]
      return hashOf(JSON.stringify(outline))
    },
    share: () => ({
      handover: alerter.handover,
      history: board.history,
      unpublished: publishing.unpublished(),
    }),
    mirror: ({ handover, history, unpublished }) => {
      alerter.mirror(handover)
      board.mirror(history)
      inherited = unpublished
    },
    setSilence: (key, silence) => notifier.setSilence(key, silence, silence.ts!, 'dashboard'),
    onRejoined: () => publishing.reconcile(),
    setActive: isActive => {
      // Pass the alert records that are not in Kafka yet to the new publisher. Prefer the list copied from
      // the peer (`inherited`). If no list was copied, for example because the peer has never run, keep this
      // monitor's own list.
      publishing.republish(isActive, inherited ?? publishing.unpublished())
      inherited = null
      alerter.setActive(isActive)
    },
  }
}

function reachIn({ servers, brokers }: View): number {
  const responding = Object.values(servers).filter(({ role }) => role !== 'down')
  return responding.length + (brokers?.brokers ?? []).filter(({ isUp }) => isUp).length
}

function problemsIn({ own: { problems, logs }, presence }: View): [string, string][] {
  const unreadable = Object.entries(logs).filter(([name]) => !(name in presence.away))
  return [
    ...Object.entries(problems),
    ...unreadable.map(([name, why]): [string, string] => [
      `log ${name}`,
      `the log of ${name} cannot be read: ${why}`,
    ]),
  ]
}
