import type { BrokerSeries, BusyTopic, ClusterSeries } from '../../../api/metrics.ts'
import { alertsOf, lagRules, stopsAndStartsOf } from '../../chart-marks.ts'
import { type Asked, api, ask } from '../../client.ts'
import { Charts, ChartsHeading, chartsOver, needsMetrics, useSeries } from '../../components/charts.tsx'
import { RowLink, Table } from '../../components/table.tsx'
import { availability, byteRate, bytes, count, ms, rate } from '../../format.ts'
import { lagLines } from '../../lag-lines.ts'
import { readsMetrics } from '../../live.ts'

const withoutSizes =
  'No data yet. Brokers report sizes only if the monitor has the ACL Describe on the cluster.'

type Metric = keyof BrokerSeries['values']

export function useBrokers(): Asked<ClusterSeries> {
  return useSeries('brokers', query => ask(api.history.brokers.$get({ query })))
}

/**
 * Whether broker metrics are available, either now or in the selected time range. If not, the charts that
 * need these metrics are hidden.
 */
function hasMetrics(brokers: ClusterSeries['brokers']): boolean {
  return readsMetrics() || brokers.some(({ values }) => values.bytesIn.some(value => value !== null))
}

/** Traffic, latency and size of the whole cluster, and its busiest topics. */
export function ClusterCharts({ asked, isBare = false }: { asked: Asked<ClusterSeries>; isBare?: boolean }) {
  const { times, values, brokers = [], busiest = [] } = asked.value ?? {}
  const each = (metric: Metric) =>
    Object.fromEntries(brokers.map(broker => [`broker-${broker.id}`, broker.values[metric]]))
  const chart = chartsOver(times)
  const isMeasured = hasMetrics(brokers)
  const total = (metric: Metric) =>
    times?.map((_, at) => {
      const known = brokers.flatMap(broker => broker.values[metric][at] ?? [])
      return known.length === 0 ? null : known.reduce((a, b) => a + b)
    })
  return (
    <>
      {isBare ? null : <ChartsHeading />}
      <Charts {...asked}>
        {chart('Records in', rate, { 'all topics': values?.recordsIn })}
        {chart(
          'Unhealthy partitions',
          count,
          { offline: values?.offline, 'under-replicated': values?.underReplicated },
          { concerns: alertsOf(['BrokerDown', 'ControllerQuorumLost']) },
        )}
        {asked.value?.availability &&
          chart('Availability', availability, { canary: asked.value.availability.values })}
        {brokers.some(broker => broker.values.canaryMs.some(value => value !== null)) &&
          chart('End-to-end latency', ms, each('canaryMs'), { concerns: alertsOf(['CanarySlow']) })}
        {chart('Consumer lag', count, lagLines('all groups', values?.lag, values?.unknownLag), {
          concerns: alertsOf(lagRules),
          whenMissing: 'No data. The monitor could not sample all consumer groups in that time.',
        })}
        {isMeasured &&
          chart(
            'Bytes in and out',
            byteRate,
            { in: total('bytesIn'), out: total('bytesOut') },
            { whenMissing: needsMetrics },
          )}
        {isMeasured &&
          chart('Produce latency, p99', ms, each('produceMs'), {
            whenMissing: needsMetrics,
            concerns: alertsOf(['SlowWrites', 'RequestsWait']),
          })}
        {chart('Size on disk', bytes, each('sizeBytes'), {
          whenMissing: withoutSizes,
          concerns: alertsOf(['BrokerDiskFull', 'DiskFills']),
        })}
      </Charts>
      {isBare || busiest.length === 0 ? null : <Busiest topics={busiest} />}
    </>
  )
}

function Busiest({ topics }: { topics: readonly BusyTopic[] }) {
  return (
    <section>
      <h2>Busiest topics in that time</h2>
      <Table
        class="wrapping"
        rows={topics}
        keyOf={row => row.topic}
        columns={[
          ['Topic', ({ topic }) => <RowLink to={['topics', topic, 'metrics']}>{topic}</RowLink>],
          ['Records in', row => rate(row.recordsPerSecond), 'number'],
          topics.some(row => row.bytesPerSecond !== null) && [
            'Bytes in',
            row => byteRate(row.bytesPerSecond),
            'number',
          ],
        ]}
      />
    </section>
  )
}

export function BrokerCharts({ id }: { id: number }) {
  const asked = useBrokers()
  const chart = chartsOver(asked.value?.times)
  const values = asked.value?.brokers.find(broker => broker.id === id)?.values
  const latencies = { produce: values?.produceMs, 'fetch, without waiting': values?.fetchMs }
  const whenMissing = 'No data. The broker was down, or has reported no such measurement for that time.'
  const isMeasured = hasMetrics(asked.value?.brokers ?? [])
  return (
    <>
      <ChartsHeading subject={`broker-${id}`} />
      <Charts {...asked}>
        {chart(
          'Records in',
          rate,
          { in: values?.recordsIn },
          { whenMissing, concerns: stopsAndStartsOf([`broker-${id}`]) },
        )}
        {isMeasured &&
          chart(
            'Bytes in and out',
            byteRate,
            { in: values?.bytesIn, out: values?.bytesOut },
            { whenMissing },
          )}
        {isMeasured && chart('Latency, p99', ms, latencies, { whenMissing })}
        {chart('Size on disk', bytes, { 'all replicas': values?.sizeBytes }, { whenMissing: withoutSizes })}
      </Charts>
    </>
  )
}
