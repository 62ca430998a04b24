const height = 18
const barWidth = 3

/** Counts over time as small bars, beside their sum. */
export function Sparkline({ values, label }: { values: readonly number[]; label: string }) {
  const most = Math.max(1, ...values)
  // A page may have a hundred sparklines, so all bars form a single path.
  const bars = values.map((value, index) => {
    if (value === 0) return ''
    const size = Math.max(2, Math.round((value / most) * height))
    return `M${index * barWidth} ${height}v${-size}h${barWidth - 1}v${size}z`
  })
  return (
    <svg class="sparkline" width={values.length * barWidth} height={height} role="img" aria-label={label}>
      <path d={bars.join('')} />
    </svg>
  )
}
