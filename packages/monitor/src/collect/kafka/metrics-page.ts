import { getOrInsert } from '@vivarium/platform/internal/base'

export type Labels = Readonly<Record<string, string>>

/** One line of a metrics page: the labels of a series, and its current value. */
export interface Series {
  readonly labels: Labels
  readonly value: number
}

/**
 * A page in Prometheus' text exposition format, in which each line is
 * `name{label="text",…} value [timestamp]`.
 *
 * The page of a large broker has tens of thousands of lines, and the monitor needs few of them. The
 * constructor therefore only groups the lines by metric name; labels and values are parsed when a metric is
 * requested.
 */
export class MetricsPage {
  readonly #linesByName = new Map<string, string[]>()

  constructor(text: string) {
    for (const line of text.split('\n')) {
      const name = /^[\w:]+(?=[{ \t])/.exec(line)?.[0]
      if (name !== undefined) getOrInsert(this.#linesByName, name, () => []).push(line)
    }
  }

  /** Returns every series of a metric that has the `required` labels. */
  series(name: string, required: Labels = {}): Series[] {
    const requiredLabels = Object.entries(required)
    return (this.#linesByName.get(name) ?? [])
      .map(line => parseSeries(line.slice(name.length)))
      .filter(({ labels }) => requiredLabels.every(([label, text]) => labels[label] === text))
  }

  /** Returns the value of the metric's series without labels, or undefined if the page has no such series. */
  value(name: string): number | undefined {
    const line = this.#linesByName.get(name)?.find(text => text[name.length] !== '{')
    return line === undefined ? undefined : parseSeries(line.slice(name.length)).value
  }

  /** Adds up the series that have the `required` labels. Returns undefined if the page has no such series. */
  sum(name: string, required: Labels = {}): number | undefined {
    const series = this.series(name, required)
    return series.length === 0 ? undefined : series.reduce((sum, { value }) => sum + value, 0)
  }
}

/** Parses the part of a line that follows the metric name. */
function parseSeries(text: string): Series {
  const labels: Record<string, string> = {}
  for (const [, label, escaped] of text.matchAll(/\b(\w+)="((?:[^"\\]|\\.)*)"/g)) {
    labels[label!] = escaped!.replace(/\\(.)/g, (_, character) => (character === 'n' ? '\n' : character))
  }
  // The value is the first word after the labels. A second word is a timestamp.
  const value = /\S+/.exec(text.slice(text.lastIndexOf('}') + 1))?.[0]
  return { labels, value: Number(value) }
}
