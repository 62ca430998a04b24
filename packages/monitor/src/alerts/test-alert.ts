import type { MonitorConfig } from '../config.ts'
import type { AlertRecord } from '../records.ts'
import { hashOf } from '../rules/hash.ts'
import { resolutionOf } from '../rules/lifecycle.ts'
import type { AlertSettings } from './alert-settings.ts'
import { resolveEndpoints } from './notifier.ts'
import type { OutboxWorld } from './outbox.ts'
import { type Receiver, send } from './receiver.ts'
import { named } from './receivers.ts'
import { Secrets } from './secrets.ts'

/**
 * Sends a test alert and its resolution to each receiver. Returns a result line per receiver, and whether
 * every receiver accepted both notifications.
 */
export async function testReceivers(
  config: MonitorConfig,
  settings: AlertSettings,
  world: Omit<OutboxWorld, 'log'>,
): Promise<{ lines: string[]; isWorking: boolean }> {
  const { receivers, problems } = await resolveEndpoints(config, settings, new Secrets(world.disk))
  if (receivers.length + problems.length === 0)
    return {
      lines: ['No receiver is configured. Fix: add one to alerts.json; see docs/guides/notifications.md'],
      isWorking: false,
    }
  const { signal } = new AbortController()
  const results = await Promise.all(
    named(receivers).map(async ({ receiver, name }) => {
      const alert = testAlert(config.cluster, receiver, world.clock.wallMs())
      let answer = await send(receiver, [alert], world, signal)
      if (answer.outcome === 'accepted')
        answer = await send(receiver, [resolutionOf(alert, world.clock.wallMs())], world, signal)
      const isAccepted = answer.outcome === 'accepted'
      const delivered = answer.warning === undefined ? 'delivered' : `delivered, but ${answer.warning}`
      return {
        isAccepted,
        line: `${name} (${receiver.form}): ${isAccepted ? delivered : `FAILED: ${answer.reason}`}`,
      }
    }),
  )
  return {
    lines: [...results.map(({ line }) => line), ...problems.map(problem => `FAILED: ${problem}`)],
    isWorking: problems.length === 0 && results.every(({ isAccepted }) => isAccepted),
  }
}

/** Has the lowest severity that the receiver asks for, so that it takes the same route as real alerts. */
function testAlert(cluster: string, { minimum }: Receiver, wallMs: number): AlertRecord {
  return {
    id: hashOf(`TestAlert ${wallMs}`),
    fingerprint: hashOf(`TestAlert ${cluster}`),
    rule: 'TestAlert',
    state: 'firing',
    severity: minimum,
    labels: { cluster },
    annotations: {
      summary: `This is a test alert for cluster ${cluster}`,
      advice: 'No action is needed: somebody ran `vivarium alerts test`.',
      runbook: 'docs/alerts.md#receivers',
    },
    value: null,
    ts: wallMs,
    startsAt: wallMs,
    firedAt: wallMs,
    endsAt: null,
  }
}
