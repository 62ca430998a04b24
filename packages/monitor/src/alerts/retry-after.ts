/** The longest wait that a receiver can request with one `Retry-After` header. */
const maxWaitMs = 15 * 60_000

/**
 * Parses a `Retry-After` header, which contains seconds or a date, into a delay. Returns undefined if the
 * header is missing or invalid.
 */
export function retryAfterMsOf(header: string | undefined, wallMs: number): number | undefined {
  const text = header?.trim() ?? ''
  // Accept fractional seconds, which Discord sends. Check the shape of a date first, because `Date.parse`
  // accepts almost any text.
  const isSeconds = /^\d+(\.\d+)?$/.test(text)
  if (!isSeconds && !/^[A-Z][a-z]{2,8},? /.test(text)) return undefined
  const waitMs = isSeconds
    ? Number(text) * 1000
    : Date.parse(text.endsWith('GMT') ? text : `${text} GMT`) - wallMs
  return Number.isNaN(waitMs) ? undefined : Math.min(Math.max(waitMs, 0), maxWaitMs)
}
