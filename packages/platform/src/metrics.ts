export type Labels = Readonly<Record<string, string | number>>

/** A metric's value for one combination of labels. */
export type Sample = readonly [labels: Labels, value: number]

/** Declares a metric: its name, its meaning, and how its values are read from `S` at each scrape. */
export interface Metric<S> {
  readonly name: string
  /** The same values under another name that dashboards use. */
  readonly alias?: string
  readonly kind: 'counter' | 'gauge'
  /** Describes the metric in one sentence. */
  readonly about: string
  readonly read: (source: S) => number | Iterable<Sample>
}

/** Samples per chunk of text. The consumer can yield to other work between chunks. */
const samplesPerChunk = 500

/** Writes metrics in Prometheus' text format, in chunks. `only` names the metrics to write; null: all. */
export function* prometheusText<S>(
  metrics: Iterable<Metric<S>>,
  source: S,
  only: ReadonlySet<string> | null = null,
): Generator<string> {
  let text = ''
  let count = 0
  for (const { name, alias, kind, about, read } of metrics) {
    for (const written of alias === undefined ? [name] : [name, alias]) {
      if (only !== null && !only.has(written)) continue
      text += `# HELP ${written} ${about}\n# TYPE ${written} ${kind}\n`
      const value = read(source)
      if (typeof value === 'number') {
        text += `${written} ${numberText(value)}\n`
        continue
      }
      for (const [labels, number] of value) {
        text += `${written}${labelsText(labels)} ${numberText(number)}\n`
        if (++count % samplesPerChunk > 0) continue
        yield text
        text = ''
      }
    }
  }
  yield text
}

function labelsText(labels: Labels): string {
  let text = ''
  for (const name in labels) text += `${text === '' ? '' : ','}${name}="${escaped(String(labels[name]))}"`
  return text === '' ? '' : `{${text}}`
}

function escaped(text: string): string {
  return /[\\"\n]/.test(text)
    ? text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')
    : text
}

function numberText(value: number): string {
  if (Number.isFinite(value)) return String(value)
  return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf'
}
