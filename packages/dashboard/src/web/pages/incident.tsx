import { plainSummary } from '@vivarium/monitor/internal'
import { useEffect, useRef } from 'preact/hooks'
import type { Incident as Described } from '../../api/incidents.ts'
import { api, ask, useAnswer } from '../client.ts'
import { ContentBlock, ContentLine } from '../components/content.tsx'
import { Marked } from '../components/mark.tsx'
import { PageHead, Problem } from '../components/page.tsx'
import { LogLine, Timeline } from '../components/timeline.tsx'
import { dateTime, span } from '../format.ts'
import { stalledPartitions } from '../group-reasons.ts'
import { lacks, nowMs } from '../live.ts'
import { pageRange, range } from '../range.ts'
import { AlertActions, handlingOf, Place, stateOf, withCommands } from './alerts.tsx'
import { ClusterCharts } from './cluster-charts.tsx'
import { OwnEnsembleCharts } from './ensemble-charts.tsx'
import { GroupCharts, useGroupHistory } from './group.tsx'
import { NextRecord, nextRecordIn, recordHref } from './next-record.tsx'

const everyMs = 5_000
const crumbs = [{ text: 'Alerts', href: '/alerts' }]

/** The page that notifications link to: the impact, the cause, and what happened around them. */
export function Incident({ id }: { id: string }) {
  const latest = useRef<Described | null>(null)
  // The time after the end belongs to it, too.
  const isSettled = latest.current?.isOpen === false && nowMs.value - latest.current.range.to > 60_000
  const interval = isSettled ? 0 : everyMs
  const { value: incident, error } = useAnswer(
    id,
    () => ask(api.incidents[':id'].$get({ param: { id } })),
    interval,
  )
  latest.current = incident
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
  if (incident === null)
    return (
      <>
        <PageHead title="Incident" crumbs={crumbs} />
        <Problem text={error} />
      </>
    )
  const { alert, impact, isOpen, endsAt, causes } = incident
  const since = dateTime(alert.startsAt, nowMs.value)
  const lasted = endsAt === null ? '' : ` after ${span(endsAt - alert.startsAt)}`
  return (
    <>
      <div class={isOpen && alert.severity === 'critical' ? 'outage' : undefined}>
        <PageHead
          title={impact ?? plainSummary(alert)}
          crumbs={crumbs}
          about={
            <Marked state={isOpen ? stateOf(alert) : 'good'}>
              {isOpen
                ? `Firing for ${span(nowMs.value - alert.startsAt)}, since ${since}${handlingOf(alert)}`
                : `Resolved${lasted}; it began at ${since}`}
              {impact === null ? '. No impact on clients is known' : ''}
            </Marked>
          }
        >
          {isOpen ? <AlertActions alert={alert} isCause={impact !== null} isMany={false} /> : undefined}
        </PageHead>
      </div>
      <Problem text={error} />
      <Cause {...incident} />
      <div class="incident">
        <section>
          <h2>Timeline</h2>
          <Timeline {...incident} id={id} />
        </section>
        <section>
          <h2>Charts</h2>
          {range.value === null ? null : <ChartsAbout labels={causes[0]!.labels} />}
        </section>
      </div>
    </>
  )
}

function Cause({ causes, evidence, record, isOpen }: Described) {
  const [first] = causes as [Described['alert']]
  const { group } = first.labels
  return (
    <section class="cause" aria-labelledby="cause">
      <h2 id="cause">Cause</h2>
      <ul>
        {causes.map(cause => (
          <li key={cause.fingerprint} title={cause.annotations.summary}>
            {plainSummary(cause)} <span class="soft">{cause.rule}</span>
          </li>
        ))}
      </ul>
      {evidence === null ? null : <LogLine entry={evidence} isOpen />}
      {record === null ? null : <StuckRecord {...record} />}
      {record === null && isOpen && group !== undefined ? <NextRecords id={group} /> : null}
      <p class="soft">
        {withCommands(first.annotations.advice)}
        <Place alert={first} />
      </p>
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

/** A poison record often crashes the consumers, so the alert only says that the group is empty or keeps rebalancing. */
function NextRecords({ id }: { id: string }) {
  const { value: group, error } = useAnswer(id, () => ask(api.groups[':id'].$get({ param: { id } })), everyMs)
  if (group === null) return <Problem text={error} />
  return stalledPartitions(group).map(position => (
    <NextRecord key={`${position.topic} ${position.partition}`} group={group} position={position} />
  ))
}

function ChartsAbout({ labels: { group, server, broker } }: { labels: Record<string, string> }) {
  if (group !== undefined) return <OfGroup id={group} />
  // The rules about logs call a broker a server, too.
  const isAboutKafka = broker !== undefined || server?.startsWith('broker-')
  return (
    <>
      {isAboutKafka || lacks.value === 'ZooKeeper' ? null : <OwnEnsembleCharts />}
      {lacks.value === 'Kafka' ? null : <ClusterCharts isBare />}
    </>
  )
}

function OfGroup({ id }: { id: string }) {
  return <GroupCharts {...useGroupHistory(id)} />
}
