import { signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { ChartProps } from './chart.tsx'

/** Charts are loaded after the first paint, because the text matters more. */
const Chart = signal<((props: ChartProps) => preact.JSX.Element) | null>(null)
const hasFailed = signal(false)

/** Lines over time. `data` is null while it loads; `whenEmpty` says why there may be no values. */
export function Lines(
  props: Omit<ChartProps, 'data'> & { data: ChartProps['data'] | null; whenEmpty?: string | undefined },
) {
  const { data, whenEmpty = 'No data in this time range', ...rest } = props
  useEffect(() => {
    import('./chart.tsx').then(
      loaded => {
        Chart.value = loaded.default
      },
      () => {
        hasFailed.value = true
      },
    )
  }, [])
  const Loaded = Chart.value
  const isEmpty = data?.slice(1).every(line => Array.from(line).every(value => value == null)) === true
  if (data !== null && !isEmpty && Loaded !== null) return <Loaded {...rest} data={data} />
  const isLoading = !isEmpty && !hasFailed.value
  return (
    <figure aria-busy={isLoading}>
      <figcaption>{rest.title}</figcaption>
      <p class="no-chart">
        {isLoading ? 'Loading …' : isEmpty ? whenEmpty : 'The chart cannot be loaded. Reload the page.'}
      </p>
    </figure>
  )
}
