import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import 'uplot/dist/uPlot.min.css'
import { dateTime, time, weekday } from '../format.ts'
import { showBetween } from '../range.ts'
import { colours } from '../theme.ts'

const height = 150
/** Half the width of the longest label of the time axis, which is centred on its tick. */
const rightPadding = 30
const lineColours = 5
const shortestSeconds = 120
/** Pixels; a shorter movement is a click. */
const shortestDrag = 8
const sync = uPlot.sync('vivarium')

export interface ChartProps {
  title: string
  /** One line for each name; null values leave gaps. */
  names: readonly string[]
  data: uPlot.AlignedData
  format: (value: number) => string
  /** First and last second to show. null: all of the data. */
  bounds: readonly [number, number] | null
}

/** Lines over time. Several charts share one crosshair. */
export default function Chart({ title, names, data, format, bounds }: ChartProps) {
  const shown = useRef(bounds)
  shown.current = bounds
  const holder = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | null>(null)
  /** Index of the point under the crosshair. */
  const [pointed, setPointed] = useState<number | null>(null)
  const shape = `${names.join()} ${colours.value}`
  useEffect(() => {
    const element = holder.current!
    plot.current = new uPlot(optionsFor(names, format, element, shown, setPointed), data, element)
    const resize = new ResizeObserver(() => plot.current?.setSize({ width: element.clientWidth, height }))
    resize.observe(element)
    return () => {
      resize.disconnect()
      plot.current?.destroy()
    }
  }, [shape])
  useEffect(() => plot.current?.setData(data), [data])
  const textAt = (line: number, at: number) => {
    const value = data[line + 1]?.at(at)
    return value == null ? null : format(value)
  }
  const now = names.map((name, line) => `${name} ${textAt(line, -1) ?? 'unknown'}`)
  const pointedSecond = pointed === null ? undefined : data[0][pointed]
  return (
    <figure>
      <figcaption>
        {title}
        {pointedSecond === undefined ? null : <time>{dateTime(pointedSecond * 1000, Date.now())}</time>}
      </figcaption>
      <div
        ref={holder}
        role="img"
        aria-label={`${title}, ${bounds === null ? 'now' : 'last'}: ${now.join(', ')}`}
      />
      <ul class="legend" aria-hidden="true">
        {names.map((name, line) => (
          <li key={name}>
            <i
              class={line < lineColours ? '' : 'dashed'}
              style={{ borderColor: `var(--line-${(line % lineColours) + 1})` }}
            />
            {name} <b>{textAt(line, pointed ?? -1) ?? '–'}</b>
          </li>
        ))}
      </ul>
    </figure>
  )
}

function optionsFor(
  names: readonly string[],
  format: (value: number) => string,
  element: HTMLElement,
  bounds: { current: ChartProps['bounds'] },
  onPoint: (index: number | null) => void,
): uPlot.Options {
  const style = getComputedStyle(element)
  const colour = (name: string) => {
    // Resolved through an element, because light-dark() has to be computed.
    const probe = document.createElement('i')
    probe.style.color = `var(${name})`
    element.append(probe)
    const resolved = getComputedStyle(probe).color
    probe.remove()
    return resolved
  }
  const axis = {
    stroke: colour('--soft'),
    grid: { stroke: colour('--line'), width: 1 },
    ticks: { show: false },
    font: `11px ${style.fontFamily}`,
  }
  return {
    width: element.clientWidth,
    height,
    padding: [8, rightPadding, 0, 0],
    cursor: {
      sync: { key: sync.key },
      y: false,
      points: { size: 5 },
      drag: { x: true, y: false, setScale: false },
    },
    hooks: { setSelect: [showSelected], setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    legend: { show: false },
    scales: {
      x: { range: ({ data: [seconds] }) => (bounds.current ? [...bounds.current] : rangeOf(seconds)) },
      // Lines at zero get whole ticks, because fractions of a byte or record would have equal labels.
      y: { range: (_self, _min, max) => [0, max > 0 ? max * 1.1 : 2] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 70,
        // The labels show minutes, so closer ones would be equal.
        incrs: [
          60, 120, 300, 600, 900, 1800, 3600, 7200, 14_400, 21_600, 43_200, 86_400, 172_800, 345_600,
          1_209_600,
        ],
        values: (_self, seconds, _axis, _space, step) =>
          seconds.map(second => (step < 43_200 ? time(second * 1000).slice(0, 5) : weekday(second * 1000))),
      },
      {
        ...axis,
        space: 32,
        // As wide as the longest label, so that none is cut off.
        size: (_self, labels) => Math.max(34, ...(labels ?? []).map(label => label.length * 6.5 + 14)),
        values: (_self, values) => values.map(format),
      },
    ],
    series: [
      { label: 'time' },
      ...names.map((label, index) => ({
        label,
        stroke: colour(`--line-${(index % lineColours) + 1}`),
        dash: index < lineColours ? [] : [6, 4],
        width: 1.5,
        spanGaps: false,
        // A value between two gaps would be invisible as a line.
        points: {
          show: true,
          size: 3,
          filter: (self: uPlot, column: number) => lonely(self.data[column] ?? []),
        },
      })),
    ],
  }
}

/** Shows the time range across which the user has dragged. */
function showSelected(self: uPlot): void {
  const { left, width } = self.select
  if (width < shortestDrag) return
  const at = (pixel: number) => self.posToVal(pixel, 'x') * 1000
  showBetween(at(left), at(left + width))
}

function lonely(values: ArrayLike<number | null | undefined>): number[] {
  const found: number[] = []
  for (let i = 0; i < values.length; i++)
    if (values[i] != null && values[i - 1] == null && values[i + 1] == null) found.push(i)
  return found
}

/** Covers all samples, but at least two minutes, so that a few samples do not fill the whole width. */
function rangeOf(seconds: ArrayLike<number>): [number, number] {
  const last = seconds[seconds.length - 1] ?? Date.now() / 1000
  return [Math.min(seconds[0] ?? last, last - shortestSeconds), last]
}
