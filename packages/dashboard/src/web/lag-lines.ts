type Values = readonly (number | null)[]

/**
 * Returns the lines of a chart of lag, by their names. Where a position is unknown, the true lag lies between
 * two lines.
 */
export function lagLines(name: string, lag: Values = [], unknownLag: Values = []): Record<string, Values> {
  if (!unknownLag.some(Boolean)) return { [name]: lag }
  return {
    'at least': lag,
    'at most (position unknown)': lag.map((known, at) => (unknownLag[at] ? known! + unknownLag[at] : null)),
  }
}
