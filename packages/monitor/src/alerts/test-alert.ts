import type { MonitorConfig } from '../config.ts'
import type { AlertRecord } from '../records.ts'
import { hashOf } from '../rules/hash.ts'
import { resolutionOf } from '../rules/lifecycle.ts'
import { programOrigin } from '../rules/origin.ts'
import type { AlertSettings } from './alert-settings.ts'
import { resolveEndpoints } from './notifier.ts'
import type { OutboxWorld } from './outbox.ts'
import { type Receiver, send } from './receiver.ts'
import { named } from './receivers.ts'
import { reaches } from './routing.ts'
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

/**
 * Says which receivers an alert would reach, and sends nothing. `given` has its name, and may have its severity and
 * labels.
 */
export async function testRoutes(
  config: MonitorConfig,
  settings: AlertSettings,
  disk: OutboxWorld['disk'],
  { name: rule = '', severity: asked, ...labels }: Record<string, string>,
): Promise<{ lines: string[]; isWorking: boolean }> {
  const { receivers, problems } = await resolveEndpoints(config, settings, new Secrets(disk))
  const declared = settings.rules.find(({ name }) => name === rule)
  const severity = (asked as AlertRecord['severity'] | undefined) ?? declared?.severity ?? 'critical'
  const origin = declared === undefined && { origin: programOrigin, severity }
  const alert = { rule, severity, labels: { cluster: config.cluster, ...labels, ...origin } }
  const routes = named(receivers)
  const reached = routes.filter(route => reaches(route, alert, routes))
  const lineOf = (route: (typeof routes)[number]) => {
    const { form, match, fallback } = route.receiver
    const terms = [form, ...(fallback ? ['fallback'] : []), ...(match ? [JSON.stringify(match)] : [])]
    return `${route.name} (${terms.join(', ')}): ${reached.includes(route) ? 'reached' : 'not reached'}`
  }
  const subject =
    declared === undefined
      ? `${rule} is no active rule. As a program's ${severity} alert, it`
      : `The ${severity} alert ${rule}`
  return {
    lines: [
      `${subject} would reach ${reached.length} of ${routes.length} receivers. Nothing was sent.`,
      ...routes.map(lineOf),
      ...problems.map(problem => `FAILED: ${problem}`),
    ],
    isWorking: problems.length === 0 && reached.length > 0,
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
