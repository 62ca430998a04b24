import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import 'uplot/dist/uPlot.min.css'
import type { ClusterEvent } from '../../api/history.ts'
import { importantEvents } from '../../api/important-events.ts'
import { type Concern, useMarks } from '../chart-marks.ts'
import { count, dateTime, time, weekday } from '../format.ts'
import { showBetween } from '../range.ts'
import { colours } from '../theme.ts'

/**
 * The distances between the ticks of an axis that counts things. uPlot's default would label 2.5 partitions.
 */
const wholeSteps = Array.from({ length: 16 }, (_, power) => [1, 2, 5].map(step => step * 10 ** power)).flat()

const height = 150
/** Half the width of the longest label of the time axis, which is centred on its tick. */
const rightPadding = 30
const lineColours = 5
const shortestSeconds = 60
/** Pixels; a shorter movement is a click. */
const shortestDrag = 8
/** The maximum distance, in pixels, at which the pointer counts as hovering over a mark. */
const markReach = 6
const sync = uPlot.sync('vivarium')

export interface ChartProps {
  title: string
  /** One line for each name; null values leave gaps. */
  names: readonly string[]
  data: uPlot.AlignedData
  format: (value: number) => string
  /** First and last second to show. null: all of the data. */
  bounds: readonly [number, number] | null
  /** Selects the events to mark in the chart. By default, no events are marked. */
  concerns?: Concern | undefined
}

/** Lines over time. Several charts share one crosshair. */
export default function Chart({ title, names, data, format, bounds, concerns }: ChartProps) {
  const shown = useRef(bounds)
  shown.current = bounds
  const holder = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | null>(null)
  /** Index of the point under the crosshair. */
  const [pointed, setPointed] = useState<number | null>(null)
  const events = useMarks()
  const marks = concerns === undefined ? [] : events.filter(concerns)
  const drawn = useRef(marks)
  drawn.current = marks
  useEffect(() => plot.current?.redraw(false), [events])
  const [pointedMarks, setPointedMarks] = useState('')
  const onPoint = ({ cursor, valToPos }: uPlot) => {
    setPointed(cursor.idx ?? null)
    const isNear = ({ ts }: ClusterEvent) => Math.abs(valToPos(ts / 1000, 'x') - cursor.left!) <= markReach
    // All charts share the crosshair, but only the chart under the pointer shows the text of nearby marks.
    const near = holder.current?.matches(':hover') ? drawn.current.filter(isNear) : []
    setPointedMarks(
      importantEvents(near, 4)
        .map(({ ts, text }) => `${time(ts)} ${text}`)
        .join('\n'),
    )
  }
  const shape = `${names.join()} ${colours.value}`
  useEffect(() => {
    const element = holder.current!
    plot.current = new uPlot(optionsFor(names, format, element, shown, drawn, onPoint), data, element)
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
  const [first, last] = rangeOf(data[0], bounds)
  const kinds = new Set(marks.filter(({ ts }) => ts / 1000 >= first && ts / 1000 <= last).map(markKind))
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
      {pointedMarks === '' ? null : <p class="mark-text">{pointedMarks}</p>}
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
        {[...kinds].map(kind => (
          <li key={kind} class={`marks ${kind}`}>
            {kind === 'alert' ? 'alert' : 'stop or start'}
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
  marks: { current: readonly ClusterEvent[] },
  onPoint: (plot: uPlot) => void,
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
  const markColours = { alert: colour('--bad'), restart: colour('--soft') }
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
    hooks: {
      setSelect: [showSelected],
      setCursor: [onPoint],
      draw: [self => drawMarks(self, marks.current, markColours)],
    },
    legend: { show: false },
    scales: {
      x: { range: ({ data: [seconds] }) => rangeOf(seconds, bounds.current) },
      // Lines at zero get whole ticks, because fractions of a byte or record would have equal labels.
      y: { range: (_self, _min, max) => [0, max > 0 ? max * 1.1 : 2] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 80,
        grid: { show: false },
        incrs: [
          15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14_400, 21_600, 43_200, 86_400, 172_800, 345_600,
          1_209_600,
        ],
        values: (_self, seconds, _axis, _space, step) =>
          seconds.map(second =>
            step < 43_200 ? time(second * 1000).slice(0, step < 60 ? 8 : 5) : weekday(second * 1000),
          ),
      },
      {
        ...axis,
        space: 32,
        ...(format === count && { incrs: wholeSteps }),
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
        ...(names.length <= 2 && {
          fill: colour(`--line-${index + 1}`).replace(/rgb\((.*)\)/, 'rgba($1, 0.1)'),
        }),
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

function markKind({ kind }: ClusterEvent): 'alert' | 'restart' {
  return kind === 'alert' ? kind : 'restart'
}

/**
 * Draws a faint line for each mark. The line has a triangle for an alert, and a dot for a process that
 * stopped or started.
 */
function drawMarks(
  self: uPlot,
  marks: readonly ClusterEvent[],
  colours: Record<'alert' | 'restart', string>,
): void {
  const { ctx, bbox } = self
  const unit = devicePixelRatio
  ctx.save()
  ctx.lineWidth = unit
  for (const mark of marks) {
    const x = Math.round(self.valToPos(mark.ts / 1000, 'x', true))
    if (x < bbox.left || x > bbox.left + bbox.width) continue
    ctx.strokeStyle = ctx.fillStyle = colours[markKind(mark)]
    ctx.globalAlpha = 0.35
    ctx.stroke(new Path2D(`M${x} ${bbox.top}v${bbox.height}`))
    ctx.globalAlpha = 1
    const head = new Path2D(
      mark.kind === 'alert' ? `M${x} ${bbox.top}l${-4 * unit} ${-7 * unit}h${8 * unit}z` : '',
    )
    if (mark.kind !== 'alert') head.arc(x, bbox.top - 3 * unit, 2.5 * unit, 0, 2 * Math.PI)
    ctx.fill(head)
  }
  ctx.restore()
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

/**
 * Fits the time axis to the samples, but covers at least a minute. If the user has chosen a range, the axis
 * extends to the end of that range, though not into the future. A line that stops before the end of the axis
 * then shows that samples are missing.
 */
function rangeOf(seconds: ArrayLike<number>, bounds: ChartProps['bounds']): [number, number] {
  const now = Date.now() / 1000
  const first = seconds[0] ?? now
  const last = seconds[seconds.length - 1] ?? now
  if (bounds === null) return [Math.min(first, last - shortestSeconds), last]
  // The axis cannot be fitted to a single sample, so show the whole selected range.
  if (last - first < 1) return [...bounds]
  const end = Math.min(bounds[1], Math.max(last, now))
  return [Math.max(bounds[0], Math.min(first, end - shortestSeconds)), end]
}
