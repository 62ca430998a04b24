import type { ComponentChildren } from 'preact'
import type { Brief } from '../../api/live.ts'
import { isRestricted } from '../../api/users.ts'
import { AlertHistory } from '../components/alert-history.tsx'
import { ChartsHeading } from '../components/charts.tsx'
import { Mark } from '../components/mark.tsx'
import { PageHead, Problem } from '../components/page.tsx'
import { availability, count, counted, dateTime, span } from '../format.ts'
import {
  alertStatements,
  causeOfOutage,
  healthOf,
  isRunning,
  outageIn,
  partsOf,
  type State,
  type Statement,
  servicesOf,
  splitIn,
} from '../health.ts'
import { cluster, firing, freshness, isStale, lacks, live, me, nowMs } from '../live.ts'
import { isFetching } from '../quorum-health.ts'
import { range } from '../range.ts'
import { ClusterCharts, useBrokers } from './brokers/cluster-charts.tsx'
import { RemarkCounts } from './topics/topic-usage.tsx'
import { OwnEnsembleCharts } from './zookeeper/ensemble-charts.tsx'

const tiles = {
  ensemble: { title: 'ZooKeeper', unit: 'up' },
  quorum: { title: 'Controllers', unit: 'up' },
  brokers: { title: 'Brokers', unit: 'up' },
  partitions: { title: 'Partitions', unit: 'in sync' },
  consumers: { title: 'Consumer groups', unit: 'keeping up' },
}

/**
 * The overview page: the impact on clients and its causes, the health of each component, and recent charts.
 */
export function Overview() {
  const state = live.value
  if (state === null) return <PageHead title="Overview" />
  const { ageMs, reason } = freshness.value
  const outage = isStale.value ? null : outageIn(state)
  const alerts = alertStatements(state, nowMs.value)
  const figures = figuresOf(state)
  const parts = partsOf(state, isStale.value, lacks.value).map(
    ({ name, state: health, text, note, detail, href }) => {
      const [part, whole] = figures[name]
      const { title, unit } = tiles[name]
      return (
        <Tile
          key={name}
          title={title}
          state={health}
          href={href}
          figure={health === 'unknown' ? '–' : count(part)}
          unit={whole ? `/ ${count(whole)} ${unit}` : ''}
        >
          {/* In a healthy part, the sentence only repeats the figure, so it is left to screen readers. */}
          <span class={health === 'good' ? 'hidden' : undefined}>{note ?? withoutNoun(text)}</span>
          <span class="soft" title={detail}>
            {detail}
          </span>
        </Tile>
      )
    },
  )
  return (
    <>
      <div class={outage === null ? undefined : 'headline outage'}>
        <PageHead
          title={outage ?? verdictOf(healthOf(state, nowMs.value, isStale.value, lacks.value))}
          about={outage === null ? <About /> : causeOfOutage(state)}
        />
      </div>
      {isStale.value && ageMs !== null ? (
        <Problem
          text={`This was ${span(ageMs)} ago: no new data arrives. ${reason ?? 'Check the monitor’s log.'}`}
        />
      ) : null}
      {alerts.length === 0 ? null : (
        <ul class="health" aria-label="Alerts">
          {alerts.map(({ state: severity, text, detail, href }) => (
            <li key={href}>
              <a href={href}>
                <Mark state={severity} />
                <span>{text}</span>
                <span class="soft">{detail}</span>
              </a>
            </li>
          ))}
        </ul>
      )}
      {lacks.value === 'Kafka' ? (
        <>
          <ul class="tiles">{parts}</ul>
          <ChartsHeading />
          <OwnEnsembleCharts />
        </>
      ) : (
        <KafkaOverview>
          {parts}
          {servicesOf(state, isStale.value).map(service => (
            <Tile key={service.title} {...service}>
              <span class="soft">{service.detail}</span>
            </Tile>
          ))}
        </KafkaOverview>
      )}
      {range.value === null ? null : (
        <>
          <h2>Alerts in that time</h2>
          <AlertHistory />
        </>
      )}
    </>
  )
}

/** Shortens `3 partitions offline` to `3 offline`, because the title of the tile has the noun. */
function withoutNoun(statement: string): string {
  return statement.replace(/^([\d,]+) (partition|consumer group)s? /, '$1 ')
}

function About() {
  const notices = firing.value.filter(({ severity }) => severity === 'info').length
  return (
    <>
      Cluster {cluster.value}
      {notices === 0 ? null : (
        <>
          {' '}
          · <a href="/alerts">{counted(notices, 'notice')}</a>
        </>
      )}
    </>
  )
}

/** The Kafka section of the overview. `children` are the status tiles of the cluster's components. */
function KafkaOverview({ children }: { children: ComponentChildren }) {
  const asked = useBrokers()
  const canary = asked.value?.availability
  const backupMs = live.value?.brokers?.lastBackupMs
  const isBackupOld = firing.value.some(
    ({ rule }) => rule === 'BackupTooOld' || rule === 'BackupNeverSucceeded',
  )
  return (
    <>
      <ul class="tiles">
        {children}
        {canary === undefined ? null : (
          <Tile
            title="Availability"
            state={canary.overall < 0.999 ? 'warn' : 'good'}
            figure={availability(canary.overall)}
            unit=""
          >
            <span class="soft">Canary · {range.value?.text ?? 'Last 15 minutes'}</span>
          </Tile>
        )}
        {backupMs === undefined && isBackupOld ? (
          <Tile title="Last backup" state="warn" figure="Never" unit="">
            <span class="soft">No backup has succeeded</span>
          </Tile>
        ) : null}
        {backupMs === undefined ? null : (
          <Tile
            title="Last backup"
            state={isBackupOld ? 'warn' : 'good'}
            figure={span(nowMs.value - backupMs)}
            unit="ago"
          >
            <span class="soft">{dateTime(backupMs, nowMs.value)}</span>
          </Tile>
        )}
        <MirrorTile />
      </ul>
      <ClusterCharts asked={asked} />
      <RemarkCounts />
    </>
  )
}

/** The state of the mirror that copies another cluster into this cluster, if there is such a mirror. */
function MirrorTile() {
  const reports = live.value?.brokers?.brokers.flatMap(({ isUp, mirror }) => (isUp && mirror) || []) ?? []
  const [mirror] = reports.sort((a, b) => a.silentSeconds - b.silentSeconds)
  if (mirror === undefined) return null
  const { silentSeconds, lagSeconds, topics, stoppedCount } = mirror
  const alerts = firing.value.filter(({ rule }) => rule.startsWith('Mirror'))
  const isSilent = alerts.some(({ rule }) => rule === 'MirrorSilent')
  return (
    <Tile
      title="Mirror"
      state={alerts.length > 0 || stoppedCount > 0 ? 'warn' : 'good'}
      figure={span(1000 * (isSilent ? silentSeconds : lagSeconds))}
      unit={isSilent ? 'silent' : 'behind'}
    >
      <span class="soft">
        {counted(topics, 'topic')}
        {stoppedCount > 0 ? ` · ${stoppedCount} stopped` : ''}
      </span>
    </Tile>
  )
}

function Tile(props: {
  title: string
  state: State
  figure: string
  unit: string
  href?: string
  children: ComponentChildren
}) {
  const { title, figure, unit, href, children } = props
  // Every tile shows the monitor's samples, and an old sample cannot show that something is well.
  const isOutdated = isStale.value && props.state === 'good'
  const state = isOutdated ? 'unknown' : props.state
  const content = (
    <>
      <span class="title">
        {title} <Mark state={state} />
      </span>
      <span class="figure">
        {figure} <small>{unit}</small>
      </span>
      {isOutdated ? <span>Last known</span> : null}
      {children}
    </>
  )
  return <li class={state}>{href === undefined ? <div>{content}</div> : <a href={href}>{content}</a>}</li>
}

/** Returns the healthy count and the total count for each tile, such as servers, brokers and partitions. */
function figuresOf({ servers, alerts, brokers: record, consumers }: Brief) {
  const sum = (verdicts: readonly (keyof Brief['consumers'])[]) =>
    verdicts.reduce((total, verdict) => total + (consumers[verdict]?.count ?? 0), 0)
  const { voters = [], leaderId } = record?.quorum ?? {}
  const unhealthy = [record?.offline, record?.underReplicated, record?.stalled].map(
    trouble => trouble?.count ?? 0,
  )
  // A server that has split off runs, but is lost to the ensemble.
  const isInEnsemble = (role: string | undefined) =>
    isRunning(role) && (role !== 'standalone' || splitIn(alerts) === null)
  return {
    ensemble: [servers.filter(({ metrics }) => isInEnsemble(metrics?.role)).length, servers.length],
    quorum: [leaderId === null ? 0 : voters.filter(isFetching).length, voters.length],
    brokers: [record?.brokers.filter(({ isUp }) => isUp).length, record?.brokers.length],
    partitions: [(record?.partitions ?? 0) - Math.max(...unhealthy), record?.partitions],
    consumers: [sum(['keeping-up', 'new']), sum(Object.keys(consumers) as never)],
  } as const
}

function verdictOf(statements: readonly Statement[]): string {
  // Old data cannot show that all is well.
  if (freshness.value.kind === 'old') return 'The present state is not known'
  const wrong = statements.filter(({ state }) => state === 'bad' || state === 'warn').length
  if (wrong > 0) return wrong === 1 ? 'One thing needs attention' : `${wrong} things need attention`
  // Ignore consumer groups here: a group without members stays in the unknown state even in a healthy
  // cluster.
  if (statements.some(({ state, href }) => state === 'unknown' && href !== '/groups'))
    return 'Sampling the cluster …'
  // A restricted user gets no alerts about servers, such as that of a full disk.
  return isRestricted(me.value) ? 'Nothing that is open to you needs attention' : 'The cluster is healthy'
}
