import { AlertHistory } from '../components/alert-history.tsx'
import { Mark } from '../components/mark.tsx'
import { PageHead, Problem } from '../components/page.tsx'
import { span } from '../format.ts'
import { healthOf, type Statement } from '../health.ts'
import { cluster, freshness, live, nowMs } from '../live.ts'
import { range } from '../range.ts'
import { ClusterCharts } from './cluster-charts.tsx'
import { RemarkCounts } from './remarks.tsx'

/** Health in words, worst first, then charts of the recent past. */
export function Overview() {
  if (live.value === null) return <PageHead title="Overview" />
  const { kind, ageMs, reason } = freshness.value
  const statements = healthOf(live.value, nowMs.value, kind === 'old')
  return (
    <>
      <PageHead title={verdictOf(statements)} about={`Cluster ${cluster.value}`} />
      {kind === 'old' && ageMs !== null ? (
        <Problem
          text={`This was ${span(ageMs)} ago: no new data arrives. ${reason ?? 'Check the monitor’s log.'}`}
        />
      ) : null}
      <ul class="health">
        {statements.map(({ state, text, detail, href }) => (
          <li key={text}>
            <a href={href}>
              <Mark state={state} />
              <strong>{text}</strong>
              <span class="soft">{detail}</span>
            </a>
          </li>
        ))}
      </ul>
      <RemarkCounts />
      <ClusterCharts />
      {range.value === null ? null : (
        <>
          <h2>Alerts in that time</h2>
          <AlertHistory />
        </>
      )}
    </>
  )
}

function verdictOf(statements: readonly Statement[]): string {
  // Old data cannot show that all is well.
  if (freshness.value.kind === 'old') return 'The present state is not known'
  const wrong = statements.filter(({ state }) => state === 'bad' || state === 'warn').length
  if (wrong > 0) return wrong === 1 ? 'One thing needs attention' : `${wrong} things need attention`
  return statements.some(({ state }) => state === 'unknown')
    ? 'Sampling the cluster …'
    : 'The cluster is healthy'
}
