/** Lists up to this length are answered item by item, as Apache's brokers do. */
const maxWithRepeats = 100

/** Returns the values that occur more than once. */
export function duplicatesIn<T>(values: Iterable<T>): Set<T> {
  const seen = new Set<T>()
  const duplicates = new Set<T>()
  for (const value of values) (seen.has(value) ? duplicates : seen).add(value)
  return duplicates
}

/** Returns the first item with each key. */
export function distinct<T>(items: readonly T[], keyOf: (item: T) => unknown): T[] {
  const seen = new Set<unknown>()
  return items.filter(item => seen.size < seen.add(keyOf(item)).size)
}

/**
 * Removes duplicates from a long list in a request. The result for an item can be thousands of times as large
 * as the item, so a request that names one group over and over could exhaust memory. Dropping duplicates is
 * safe, because clients look results up by name.
 */
export function withFewRepeats<T>(
  items: readonly T[],
  keyOf: (item: T) => unknown = item => item,
): readonly T[] {
  return items.length <= maxWithRepeats ? items : distinct(items, keyOf)
}
