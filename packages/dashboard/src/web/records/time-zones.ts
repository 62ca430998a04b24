const dayMs = 86_400_000
const formats = new Map<string, Intl.DateTimeFormat>()

export const localZone: string = new Intl.DateTimeFormat().resolvedOptions().timeZone

export function isZone(name: string): boolean {
  try {
    return formatFor(name) !== undefined
  } catch {
    return false
  }
}

function formatFor(timeZone: string): Intl.DateTimeFormat {
  // The Swedish locale formats dates as ISO 8601.
  if (!formats.has(timeZone))
    formats.set(
      timeZone,
      new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' }),
    )
  return formats.get(timeZone)!
}

/**
 * Formats a timestamp as `2026-03-29 14:05:09`. Producers can set any timestamp, so a value that is not a
 * valid date is shown as a number.
 */
export function wallTime(ts: number, zone: string): string {
  return ts < 0 || Number.isNaN(new Date(ts).getTime()) ? String(ts) : formatFor(zone).format(ts)
}

/**
 * Converts the value of a `datetime-local` input to a timestamp; null if the value is incomplete. At a
 * daylight saving change, an ambiguous time means its first occurrence, and a skipped time is moved forward.
 */
export function instantOf(typed: string, zone: string): number | null {
  const asUtc = Date.parse(`${typed}Z`)
  if (!/^\d{4}-/.test(typed) || !(asUtc >= 2 * dayMs)) return null
  const offsetAt = (ts: number) => Date.parse(`${wallTime(ts, zone).replace(' ', 'T')}Z`) - ts
  const [before, after] = [offsetAt(asUtc - dayMs), offsetAt(asUtc + dayMs)]
  const fits = (offset: number) => offsetAt(asUtc - offset) === offset
  return asUtc - (fits(before) || !fits(after) ? before : after)
}
