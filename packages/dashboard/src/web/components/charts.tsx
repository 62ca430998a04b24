import type { ComponentChildren } from 'preact'
import type { Concern } from '../chart-marks.ts'
import { type Asked, useAnswer } from '../client.ts'
import { range } from '../range.ts'
import { EventStrip } from './event-strip.tsx'
import { Lines } from './lines.tsx'
import { Problem } from './page.tsx'

const liveEveryMs = 3_000
const recent = { from: '0', to: '0' }

export const needsMetrics = 'No data. The monitor could not read the brokers’ metrics in that time.'

/** Loads the series of the chosen time range, or else of the last 15 minutes, and keeps them up to date. */
export function useSeries<T>(
  key: string,
  load: (query: { from: string; to: string }) => Promise<T>,
): Asked<T> {
  const chosen = range.value
  return useAnswer(
    `${key} ${chosen?.key}`,
    () => load(chosen?.bounds() ?? recent),
    chosen?.everyMs ?? liveEveryMs,
  )
}

/** A heading that names the time range of the charts below it, followed by the events in that range. */
export function ChartsHeading({ subject }: { subject?: string }) {
  return (
    <>
      <h2>{range.value?.text ?? 'Last 15 minutes'}</h2>
      <EventStrip subject={subject} liveMs={15 * 60_000} />
    </>
  )
}

interface ChartOptions {
  /** The reason why samples can lack these values. */
  whenMissing?: string | undefined
  concerns?: Concern | undefined
}

/**
 * A grid of charts. After an error, charts that have already loaded stay visible. If no data has loaded, only
 * the error is shown, without a loading indicator.
 */
export function Charts({ value, error, children }: Asked<unknown> & { children: ComponentChildren }) {
  return (
    <>
      <Problem text={error} />
      {value === null && error !== null ? null : <div class="charts">{children}</div>}
    </>
  )
}

/** Returns a function that draws a chart over `times`, with one line per entry of its `lines` argument. */
export function chartsOver(times: readonly number[] | undefined) {
  type Values = Record<string, readonly (number | null)[] | undefined>
  return (title: string, format: (value: number) => string, lines: Values, options: ChartOptions = {}) => (
    <SeriesChart title={title} times={times} lines={Object.entries(lines)} format={format} {...options} />
  )
}

/** One chart of the chosen time range. `times` are milliseconds, and missing while the data loads. */
export function SeriesChart(
  props: ChartOptions & {
    title: string
    times: readonly number[] | undefined
    lines: readonly (readonly [name: string, values: readonly (number | null)[] | undefined])[]
    format: (value: number) => string
  },
) {
  const { title, times, lines, format, whenMissing, concerns } = props
  const chosen = range.value?.bounds()
  const withoutSamples = chosen === undefined ? 'Waiting for the monitor’s samples …' : undefined
  return (
    <Lines
      title={title}
      names={lines.map(([name]) => name)}
      data={
        times === undefined
          ? null
          : [times.map(ms => ms / 1000), ...lines.map(([, values = []]) => [...values])]
      }
      format={format}
      bounds={chosen === undefined ? null : [Number(chosen.from) / 1000, Number(chosen.to) / 1000]}
      concerns={concerns}
      whenEmpty={times?.length ? whenMissing : withoutSamples}
    />
  )
}
