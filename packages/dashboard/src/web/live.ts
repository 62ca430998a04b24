import { computed, type Signal, signal } from '@preact/signals'
import { acknowledgementKey } from '@vivarium/monitor/internal'
import { isSilencedBy } from '@vivarium/monitor/silencing'
import { entriesOf } from '../api/alert-entries.ts'
import type { Brief, BriefSnapshot, BriefUpdate, Sample, ThroughputSample } from '../api/live.ts'
import { isAbout } from '../api/parts.ts'
import { includesRole, isRestricted, type Me, type Role } from '../api/users.ts'
import { resolve } from './base-path.ts'
import { followShared } from './shared-stream.ts'

const maxSamples = 5_400
/** The server sends a message twice a second; a longer silence means that the connection is dead. */
const silentMs = 3_000
/** The monitor writes to its topics every ten seconds. */
const defaultMaxAgeMs = 20_000

/**
 * The latest full snapshot. It provides static information, such as the cluster name, that incremental
 * updates omit.
 */
const setup = signal<Partial<BriefSnapshot>>({})
export const cluster = computed(() => setup.value.cluster ?? '')
export const isProduction = computed(() => setup.value.production ?? false)
export const otherClusters = computed(() => setup.value.otherClusters ?? [])
/** Names the missing component if the cluster runs without Kafka or without ZooKeeper. */
export const lacks = computed(() => setup.value.lacks)
export const restartCommand = computed(() => setup.value.restartCommand)
export const me = computed((): Me => setup.value.me ?? { name: null, role: 'administer', canLogOut: false })
export const hasAudit = computed(() => setup.value.hasAudit === true)
export const seesLogs = computed(() => !isRestricted(me.value))
/** null until the first message from the server. */
export const live: Signal<Brief | null> = signal(null)
/** The number of snapshots received. Each snapshot discards the samples that were collected before it. */
export const snapshots: Signal<number> = signal(0)
/** Measurements since the last snapshot. */
export const samples: Signal<readonly Sample[]> = signal([])
export const throughput: Signal<readonly ThroughputSample[]> = signal([])
/** The server's time. */
export const nowMs: Signal<number> = signal(Date.now())
const lastDataMs = signal<number | null>(null)
const maxAgeMs = signal(defaultMaxAgeMs)
const trouble = signal<string | null>(null)
/** Set while Kafka does not deliver the monitor's records. */
export const bypass: Signal<BriefUpdate['bypass']> = signal(undefined)
export const usersFileProblem = signal<string | undefined>(undefined)
const isConnected = signal(true)

export const firing = computed(() => live.value?.alerts.filter(alert => alert.state === 'firing') ?? [])

/** Whether the page offers actions that need this role. The server checks it, too. */
export function may(role: Exclude<Role, 'read'>): boolean {
  return !setup.value.isReadOnly && includesRole(me.value.role, role)
}

/** Returns the reason why a page is hidden for this cluster or this user, or null if the page is available. */
export function whyHidden(path: string): string | null {
  if (isAbout(lacks.value, path)) return `This cluster has no ${lacks.value}`
  if (path === '/logs' && !seesLogs.value)
    return 'Logs are not open to users who are restricted to some topics or groups'
  if (path === '/connectors' && setup.value.hasConnect === false) return 'Kafka Connect is not configured'
  return path === '/schemas' && setup.value.hasRegistry === false ? 'No schema registry is configured' : null
}

export function processNames(): string[] {
  const { servers = [], brokers } = live.value ?? {}
  return [...servers.map(({ name }) => name), ...(brokers?.brokers ?? []).map(({ id }) => `broker-${id}`)]
}

export function readsMetrics(): boolean {
  return live.value?.brokers?.brokers.some(({ counters }) => counters !== undefined) === true
}

export function maySilence(): boolean {
  return (setup.value.allowsSilences || !setup.value.isReadOnly) && includesRole(me.value.role, 'write')
}

/** The silence that keeps an alert from being sent. */
export function silenceOf(alert: Brief['alerts'][number]): Brief['silences'][number] | undefined {
  return live.value?.silences.find(({ key, until }) => until > nowMs.value && isSilencedBy(key, alert))
}

/**
 * Returns the active acknowledgement of an alert. If logins are enabled, `note` names the user who
 * acknowledged the alert.
 */
export function acknowledgementOf(alert: Brief['alerts'][number]): Brief['silences'][number] | undefined {
  return live.value?.silences.find(
    ({ key, until }) => until > nowMs.value && key === acknowledgementKey(alert),
  )
}

/** How many alerts like this one the server has left out, because there are so many. */
export function unlistedLike({ state, rule }: Brief['alerts'][number]): number {
  return live.value?.unlisted[`${state} ${rule}`] ?? 0
}

/**
 * The firing alerts that need attention, grouped by cause. Silenced and informational alerts are excluded.
 */
export const loud = computed(() =>
  entriesOf(firing.value.filter(alert => alert.severity !== 'info' && silenceOf(alert) === undefined)),
)

/** Whether the data on the page is current, and its age if it is not. */
export const freshness = computed(
  (): { kind: 'live' | 'old' | 'waiting'; ageMs: number | null; reason: string | null } => {
    const ageMs = lastDataMs.value === null ? null : Math.max(0, nowMs.value - lastDataMs.value)
    const reason = isConnected.value ? trouble.value : 'The dashboard does not answer.'
    if (ageMs === null) return { kind: isConnected.value ? 'waiting' : 'old', ageMs, reason }
    return { kind: ageMs > maxAgeMs.value || !isConnected.value ? 'old' : 'live', ageMs, reason }
  },
)

/** Whether the monitor's samples on the page are only the last known ones. */
export const isStale = computed(() => freshness.value.kind === 'old')

function take(message: BriefUpdate): void {
  const {
    nowMs: now,
    lastDataMs: last,
    maxAgeMs: maxAge = defaultMaxAgeMs,
    trouble: reason,
    bypass: bypassed,
    usersFileProblem: rejection,
    samples: more,
    throughput: flow,
    ...changes
  } = message
  nowMs.value = now
  lastDataMs.value = last
  maxAgeMs.value = maxAge
  trouble.value = reason
  usersFileProblem.value = rejection
  if (bypassed?.problem !== bypass.value?.problem) bypass.value = bypassed
  if (more) samples.value = [...samples.value, ...more].slice(-maxSamples)
  if (flow) throughput.value = [...throughput.value, ...flow].slice(-maxSamples)
  if (live.value !== null && Object.keys(changes).length > 0) live.value = { ...live.value, ...changes }
}

function begin(snapshot: BriefSnapshot): void {
  const { samples: newer, throughput: flow, ...rest } = snapshot
  setup.value = rest
  samples.value = newer
  throughput.value = flow
  snapshots.value++
  live.value = rest
  take(rest)
}

/** Subscribes to the server's stream of live updates. */
export function connect(): void {
  let heardMs = performance.now()
  const heard = () => {
    heardMs = performance.now()
    isConnected.value = true
  }
  followShared(resolve('/api/live?brief=true'), {
    snapshot(data) {
      begin(JSON.parse(data))
      heard()
    },
    update(data) {
      take(JSON.parse(data))
      heard()
    },
  })
  setInterval(() => {
    if (performance.now() - heardMs < silentMs) return
    isConnected.value = false
    nowMs.value += 500
  }, 500)
}
