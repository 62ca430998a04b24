// Reads the durations and sizes that users type, on the command line and in the dashboard.

const dayMs = 86_400_000

/**
 * The length of each duration unit. A month counts as 31 days and a year as 366 days, so that a rule such as
 * "keep for 6mo" always covers at least six calendar months.
 */
export const unitMs = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: dayMs,
  w: 7 * dayMs,
  mo: 31 * dayMs,
  y: 366 * dayMs,
} as const

export type DurationUnit = keyof typeof unitMs

const durationPart = /(\d{1,9}(?:\.\d{1,9})?) ?(min|mo|ms|[smhdwy])/g

/**
 * Reads a duration such as `90s`, `1.5h` or `1h30m`. Returns milliseconds, or null if the text is not a
 * duration.
 */
export function parseDuration(text: string): number | null {
  if (text === '' || text.replace(durationPart, '') !== '') return null
  const parts = [...text.matchAll(durationPart)]
  return Math.round(
    parts.reduce((sum, [, count, unit]) => sum + Number(count) * unitMs[unit as DurationUnit], 0),
  )
}

/**
 * Reads a size such as `1000`, `50MB`, `50M` or `1.5GiB`. A kB has 1,000 bytes, and a KiB 1,024. Returns null
 * if the text is not a size.
 */
export function parseSize(text: string): number | null {
  const [, count, prefix, binary] = /^(\d{1,16}(?:\.\d{1,9})?) ?(?:([kmgt])(i)?)?b?$/i.exec(text) ?? []
  if (count === undefined) return null
  if (prefix === undefined) return count.includes('.') ? null : Number(count)
  const exponent = 'kmgt'.indexOf(prefix.toLowerCase()) + 1
  return Math.round(Number(count) * (binary === undefined ? 1000 : 1024) ** exponent)
}

/**
 * Converts a config value with a unit to the plain number that brokers expect: `7d` for `retention.ms`, or
 * `1GB` for `retention.bytes`. Any other value is returned unchanged, for the brokers to validate.
 */
export function plainConfigValue(name: string, value: string): string {
  const text = value.trim()
  // Plain numbers stay text, because JavaScript would round the largest ones.
  if (!/[a-z]$/i.test(text)) return value
  if (name.endsWith('.ms')) return String(parseDuration(text) ?? value)
  const isSize = /\.bytes$|_byte_rate$|\.throttled\.rate$/.test(name)
  return isSize ? String(parseSize(text) ?? value) : value
}

/** Applies `plainConfigValue` to each config. A null value, which deletes a config, stays null. */
export function plainConfigs<Value extends string | null>(
  configs: Readonly<Record<string, Value>>,
): Record<string, Value | string> {
  return Object.fromEntries(
    Object.entries(configs).map(([name, value]) => [
      name,
      value === null ? value : plainConfigValue(name, value),
    ]),
  )
}

/** Reads an ISO 8601 duration of days, hours, minutes and seconds, such as `P1DT2H`. Returns milliseconds, or null. */
export function parseIsoDuration(text: string): number | null {
  const match = /^P(?:(\d{1,9})D)?(?:T(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,9}(?:\.\d{1,9})?)S)?)?$/i.exec(
    text,
  )
  if (match === null || /[PT]$/i.test(text)) return null
  const [days, hours, minutes, seconds] = match.slice(1).map(digits => Number(digits ?? 0))
  return Math.round((((days! * 24 + hours!) * 60 + minutes!) * 60 + seconds!) * 1000)
}

/** Writes a duration in the largest unit that it has twice, as in `90 s` or `23.8 h`. */
export function roughDuration(ms: number): string {
  const unit = (['d', 'h', 'min', 's'] as const).find(name => ms >= 2 * unitMs[name]) ?? 'ms'
  return `${Number((ms / unitMs[unit]).toFixed(1))} ${unit}`
}
