import type { PastCharts } from '../../../api/history.ts'
import type { Sample } from '../../../api/live.ts'
import { alertsOf, type Concern, stopsAndStartsOf } from '../../chart-marks.ts'
import { Charts, SeriesChart } from '../../components/charts.tsx'
import { ms, rate, shortCount } from '../../format.ts'
import { live, nowMs } from '../../live.ts'
import { useCharts } from '../../past-charts.ts'
import { range } from '../../range.ts'
import { seriesOf } from '../../series.ts'

const liveStepSeconds = 5
const shownMs = 15 * 60_000

/** The work of each ZooKeeper server. */
export function EnsembleCharts({ charts, error }: { charts: PastCharts | null; error: string | null }) {
  const names = live.value?.servers.map(server => server.name) ?? []
  const since = range.value === null ? nowMs.value - shownMs : 0
  const samples = charts?.samples.filter(({ ts }) => ts >= since) ?? []
  const stepSeconds = Math.max(liveStepSeconds, (charts?.stepMs ?? 0) / 1000)
  const refusesMntr = live.value?.servers.some(({ metrics }) => metrics?.error?.includes('mntr is not in'))
  const chart = (
    title: string,
    pick: (sample: Sample) => number | null,
    format: (value: number) => string,
    concerns?: Concern,
  ) => {
    const [seconds, ...lines] = seriesOf(samples, names, pick, stepSeconds)
    const times = charts === null ? undefined : seconds.map(second => second * 1000)
    return (
      <SeriesChart
        title={title}
        times={times}
        lines={names.map((name, at) => [name, lines[at]])}
        format={format}
        concerns={concerns}
        whenMissing={
          refusesMntr
            ? 'The servers do not report this. Add mntr to 4lw.commands.whitelist in zoo.cfg.'
            : 'No data. The servers have reported no such measurement for that time.'
        }
      />
    )
  }
  return (
    <div class="two-by-two">
      <Charts value={charts} error={error}>
        {chart('Requests', sample => sample.requestsPerSecond, rate)}
        {chart(
          'Mean latency',
          sample => sample.latencyMs,
          ms,
          alertsOf(['LatencyHigh', 'LatencyPeak', 'FsyncSlow', 'DiskSlow']),
        )}
        {chart(
          'Mean fsync time',
          sample => sample.fsyncMs ?? null,
          ms,
          alertsOf(['FsyncSlow', 'DiskSlow', 'EnsembleStalled']),
        )}
        {chart('Connections', sample => sample.connections, shortCount, stopsAndStartsOf(names))}
      </Charts>
    </div>
  )
}

/** A variant of `EnsembleCharts` that fetches its own samples. */
export function OwnEnsembleCharts() {
  const { value, error } = useCharts()
  return <EnsembleCharts charts={value} error={error} />
}
