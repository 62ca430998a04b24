/** Splits a list, trims its entries, and drops the empty ones. */
export function splitList(text: string | null | undefined, separator: string | RegExp = ','): string[] {
  return (text ?? '').split(separator).flatMap(entry => entry.trim() || [])
}

/** Formats a count with its noun: `1 partition`, `3 partitions`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}
