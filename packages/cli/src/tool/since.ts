import { UsageError } from './options.ts'

const unitMs: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/** Reads a time: a distance from now such as `10m`, or a date with or without a time of day, in this machine's time zone. */
export function timeOfSince(text: string, nowMs: number, option = 'since'): number {
  const [, count, unit] = /^(\d{1,9})([smhd])$/.exec(text) ?? []
  if (unit !== undefined) return Math.max(0, nowMs - Number(count) * unitMs[unit]!)
  // Date.parse takes a date alone as UTC.
  const isDate = /^\d{4}-\d\d-\d\d/.test(text)
  const ms = isDate ? Date.parse(text.length === 10 ? `${text}T00:00` : text) : Number.NaN
  if (Number.isNaN(ms))
    throw new UsageError(`--${option} takes 90s, 10m, 2h, 3d or a time such as 2026-01-31T08:00, not ${text}`)
  return ms
}
