import type { BrokerSeries, BusyTopic, ClusterSeries } from '../../api/metrics.ts'
import { api, ask } from '../client.ts'
import { Charts, ChartsHeading, chartsOver, needsMetrics, useSeries } from '../components/charts.tsx'
import { RowLink, Table } from '../components/table.tsx'
import { byteRate, bytes, count, ms, rate } from '../format.ts'
import { readsMetrics } from '../live.ts'

type Metric = keyof BrokerSeries['values']

function useBrokers() {
  return useSeries('brokers', query => ask(api.history.brokers.$get({ query })))
}

/** Whether the monitor reads the brokers' own metrics, or did in that time. Charts that need them are hidden otherwise. */
function hasMetrics(brokers: ClusterSeries['brokers']): boolean {
  return readsMetrics() || brokers.some(({ values }) => values.bytesIn.some(value => value !== null))
}

/** Traffic, latency and size of the whole cluster, and its busiest topics. */
export function ClusterCharts({ isBare = false }: { isBare?: boolean }) {
  const asked = useBrokers()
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
        {chart('Consumer lag', count, { 'all groups': values?.lag })}
        {isMeasured &&
          chart('Bytes in and out', byteRate, { in: total('bytesIn'), out: total('bytesOut') }, needsMetrics)}
        {isMeasured && chart('Produce latency, p99', ms, each('produceMs'), needsMetrics)}
        {brokers.some(broker => broker.values.canaryMs.some(value => value !== null)) &&
          chart('End-to-end latency', ms, each('canaryMs'))}
        {chart('Unhealthy partitions', count, {
          offline: values?.offline,
          'under-replicated': values?.underReplicated,
        })}
        {chart('Size on disk', bytes, each('sizeBytes'))}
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
          ['Bytes in', row => byteRate(row.bytesPerSecond), 'number'],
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
  const whenMissing = 'No data. The broker was down.'
  const isMeasured = hasMetrics(asked.value?.brokers ?? [])
  return (
    <>
      <ChartsHeading />
      <Charts {...asked}>
        {chart('Records in', rate, { in: values?.recordsIn }, whenMissing)}
        {isMeasured &&
          chart('Bytes in and out', byteRate, { in: values?.bytesIn, out: values?.bytesOut }, whenMissing)}
        {isMeasured && chart('Latency, p99', ms, latencies, whenMissing)}
        {chart('Size on disk', bytes, { 'all replicas': values?.sizeBytes })}
      </Charts>
    </>
  )
}
