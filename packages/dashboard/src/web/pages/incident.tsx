import { plainSummary, subjectsOf } from '@vivarium/monitor/internal'
import { failedIn } from '@vivarium/monitor/silencing'
import { useEffect, useRef } from 'preact/hooks'
import type { Incident as Described, IncidentStatus } from '../../api/incidents.ts'
import { api, ask, useAnswer } from '../client.ts'
import { ContentBlock, ContentLine } from '../components/content.tsx'
import { Badge } from '../components/mark.tsx'
import { PageHead, Problem } from '../components/page.tsx'
import { LogLine, Timeline } from '../components/timeline.tsx'
import { dateTime, span } from '../format.ts'
import { stalledPartitions } from '../group-reasons.ts'
import { outageIn } from '../health.ts'
import { failureInWords, stepsFor } from '../incident-advice.ts'
import { freshness, lacks, live, may, nowMs, restartCommand } from '../live.ts'
import { href } from '../location.ts'
import { pageRange, range } from '../range.ts'
import { AlertActions, handlingOf, stateOf, withCommands } from './alerts.tsx'
import { ClusterCharts, useBrokers } from './brokers/cluster-charts.tsx'
import { GroupCharts, useGroupHistory } from './groups/group.tsx'
import { NextRecord, nextRecordIn, recordHref } from './groups/next-record.tsx'
import { OwnEnsembleCharts } from './zookeeper/ensemble-charts.tsx'

const everyMs = 5_000
const statusEveryMs = 1_000
const crumbs = [{ text: 'Alerts', href: '/alerts' }]

/** The incident page, to which notifications link. It shows the impact, the cause and a timeline. */
export function Incident({ id }: { id: string }) {
  const latest = useRef<Described | null>(null)
  // Keep polling for a while after the incident ends, because the page also shows the recovery.
  const isSettled = latest.current?.present === null && nowMs.value - latest.current.range.to > 60_000
  const interval = isSettled ? 0 : everyMs
  const { value: incident, error } = useAnswer(
    id,
    () => ask(api.incidents[':id'].$get({ param: { id } })),
    interval,
  )
  latest.current = incident
  // The status comes from the server's memory, so the headline never waits for logs or for Kafka.
  // Polling continues after the incident, because the same failure may happen again.
  const { value: status, error: statusError } = useAnswer(
    id,
    () => ask(api.incidents[':id'].status.$get({ param: { id } })),
    statusEveryMs,
  )
  useEffect(() => {
    if (incident === null) return
    const bounds = () => ({ from: String(latest.current!.range.from), to: String(latest.current!.range.to) })
    pageRange.value = { key: id, text: 'This incident', everyMs: interval, bounds }
  }, [incident === null, interval])
  useEffect(
    () => () => {
      pageRange.value = null
    },
    [],
  )
  if (status === null)
    return (
      <>
        <PageHead title="Incident" crumbs={crumbs} />
        <Problem text={statusError} />
      </>
    )
  return (
    <>
      <Headline {...status} />
      <OtherOutage {...status} />
      <Problem text={statusError ?? error} />
      <div class="incident">
        <div>
          <Cause status={status} details={incident} />
          {incident === null && error === null ? null : (
            <Steps status={status} failures={incident?.failures ?? []} />
          )}
        </div>
        <section class="card" aria-labelledby="timeline">
          <h2 id="timeline">Timeline</h2>
          {incident === null ? <p class="soft">Loading …</p> : <Timeline {...incident} id={id} />}
        </section>
      </div>
      <h2>Charts</h2>
      {range.value === null ? null : <ChartsAbout cause={status.causes[0]!} />}
    </>
  )
}

/** The incident's headline: the current impact, followed by the worst impact so far. */
function Headline(status: IncidentStatus) {
  const { alert, impact, isOpen, endsAt, worst, recurrence } = status
  const { title, tone } = presentOf(status)
  const since = dateTime(alert.startsAt, nowMs.value)
  const { expiry } = alert.annotations
  const ending =
    endsAt === null
      ? 'No resolution is recorded'
      : `${expiry === undefined ? 'Resolved' : 'Expired'} after ${span(endsAt - alert.startsAt)}`
  const endState = endsAt === null || expiry !== undefined ? 'unknown' : 'good'
  const about = (
    <>
      {expiry === undefined ? null : <span class="worst">{expiry}</span>}
      {recurrence === undefined ? null : (
        <span class="worst">
          <b>The problem returned at {dateTime(recurrence.startsAt, nowMs.value)}.</b> The rest of this page
          describes the earlier occurrence.
        </span>
      )}
      {worst === null ? null : (
        <span class="worst">
          {periodOf(worst)}, at its worst: <b>{worst.text}</b>.
        </span>
      )}
      <Badge state={isOpen ? stateOf(alert) : endState}>{alert.rule}</Badge>{' '}
      {isOpen
        ? `${alert.firedAt === null ? 'Pending' : 'Firing'} for ${span(nowMs.value - alert.startsAt)}, since ${since}${handlingOf(alert)}`
        : `${ending}; it began at ${since}`}
      {impact === null && tone !== 'outage' ? '. No impact on clients is known' : ''}
    </>
  )
  const linkToRecurrence = recurrence && (
    <a class="button" href={href(['incidents', recurrence.id])}>
      Open the current incident
    </a>
  )
  return (
    <div class={`headline ${tone}`}>
      <PageHead title={title} crumbs={crumbs} about={about}>
        {isOpen ? <AlertActions alert={alert} isCause={impact !== null} isMany={false} /> : linkToRecurrence}
      </PageHead>
    </div>
  )
}

function periodOf({ startsAt, durationMs, periods }: NonNullable<IncidentStatus['worst']>): string {
  const start = dateTime(startsAt, nowMs.value)
  if (durationMs === null) return `From ${start}`
  if (periods === undefined) return `For ${span(durationMs)} from ${start}`
  return `For a total of ${span(durationMs)}, in ${periods} periods since ${start}`
}

/**
 * Warns of a current outage that the incident's headline does not mention. Otherwise, a reassuring headline
 * could suggest that the cluster is healthy.
 */
function OtherOutage({ present, recurrence }: IncidentStatus) {
  if (live.value === null || freshness.value.kind !== 'live') return null
  const outage = outageIn(live.value)
  if (outage === null || (recurrence?.present ?? present)?.isOutage) return null
  return (
    <p class="banner bad" role="status">
      <span>The cluster has an outage now. {outage}.</span>
      <a href="/">Open the overview</a>
    </p>
  )
}

function presentOf(status: IncidentStatus): { title: string; tone: string } {
  const { alert, endsAt, recurrence } = status
  const present = recurrence?.present ?? status.present
  // The incident is over if the alert's resolution was recorded. If no resolution was recorded, only
  // up-to-date live data can show that the alert is no longer open.
  if (present === null && (endsAt !== null || freshness.value.kind === 'live'))
    return { title: 'This incident is over', tone: 'over' }
  if (present === null || freshness.value.kind === 'old')
    return { title: 'The present state is not known', tone: '' }
  if (present.isOutage) return { title: present.text, tone: 'outage' }
  return { title: present.text, tone: alert.severity === 'info' ? '' : 'degraded' }
}

function Cause({
  status: { causes, openCauses, isOpen },
  details,
}: {
  status: IncidentStatus
  details: Described | null
}) {
  const { group } = subjectsOf(causes[0]!)
  return (
    <section class="card cause" aria-labelledby="cause">
      <h2 id="cause">Cause</h2>
      <ul>
        {causes.map(cause => {
          const failure = details?.failures.find(({ server }) => server === failedIn(cause))
          return (
            <li key={cause.fingerprint} title={cause.annotations.summary}>
              <b>{cause.annotations.change ?? plainSummary(cause)}</b>{' '}
              {openCauses.includes(cause.fingerprint) ? null : <Badge state="good">ended</Badge>}
              {cause.annotations.change === undefined ? null : <p class="finding">{plainSummary(cause)}.</p>}
              {failure === undefined ? null : <p class="finding">{failureInWords(failure, nowMs.peek())}</p>}
            </li>
          )
        })}
      </ul>
      {details?.evidence ? <LogLine entry={details.evidence} isOpen /> : null}
      {details?.record ? <StuckRecord {...details.record} /> : null}
      {details?.record === null && isOpen && group !== undefined ? <NextRecords id={group} /> : null}
    </section>
  )
}

function Steps({ status, failures }: { status: IncidentStatus; failures: Described['failures'] }) {
  const steps = stepsFor(status, failures, {
    restartCommand: restartCommand.value,
    mayAdminister: may('administer'),
  })
  if (steps.length === 0) return null
  return (
    <section class="card" aria-labelledby="steps">
      <h2 id="steps">What to do</h2>
      {steps.map(({ text, command, action }) => (
        <div key={text} class="step">
          <p>{withCommands(text)}</p>
          {command === undefined ? null : <code class="command">{command}</code>}
          {action === undefined ? null : (
            <a class="button" href={href(action.path, action.query)}>
              {action.text}
            </a>
          )}
        </div>
      ))}
    </section>
  )
}

function StuckRecord({ topic, partition, offset }: NonNullable<Described['record']>) {
  const { value: record, error } = useAnswer(`${topic} ${partition} ${offset}`, () =>
    nextRecordIn({ topic, partition, committed: offset }),
  )
  if (record === null) return <Problem text={error} />
  return (
    <div>
      <p>
        <a href={recordHref({ topic, partition }, record.offset)}>
          Record {record.offset} of {topic}-{partition}
        </a>
        , key{' '}
        <code>
          <ContentLine content={record.key} />
        </code>
      </p>
      <ContentBlock content={record.value} />
    </div>
  )
}

/**
 * Shows the next records of a stalled group, because the group may be blocked by a poison record. Such a
 * record often crashes the consumers, in which case the alert only says that the group is empty or keeps
 * rebalancing.
 */
function NextRecords({ id }: { id: string }) {
  const { value: group, error } = useAnswer(id, () => ask(api.groups[':id'].$get({ param: { id } })), everyMs)
  if (group === null) return <Problem text={error} />
  return stalledPartitions(group).map(position => (
    <NextRecord key={`${position.topic} ${position.partition}`} group={group} position={position} />
  ))
}

function ChartsAbout({ cause }: { cause: IncidentStatus['alert'] }) {
  const { group, server, broker, topic, connector, quota, principal } = subjectsOf(cause)
  if (group !== undefined) return <OfGroup id={group} />
  // Log-based alerts use the `server` label for brokers as well as for ZooKeeper servers.
  const isAboutKafka =
    (broker ?? topic ?? connector ?? quota ?? principal) !== undefined || server?.startsWith('broker-')
  return (
    <>
      {isAboutKafka || lacks.value === 'ZooKeeper' ? null : <OwnEnsembleCharts />}
      {lacks.value === 'Kafka' ? null : <OfBrokers />}
    </>
  )
}

function OfBrokers() {
  return <ClusterCharts asked={useBrokers()} isBare />
}

function OfGroup({ id }: { id: string }) {
  return <GroupCharts id={id} {...useGroupHistory(id)} />
}
