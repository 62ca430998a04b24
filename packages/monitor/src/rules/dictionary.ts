/**
 * A string-keyed map for state that is saved as JSON. Unlike a plain object, it has no prototype, so
 * `constructor` and `__proto__` are ordinary keys.
 */
export type Dictionary<T> = Record<string, T>

/** Returns a dictionary with these entries, for example those of an object that JSON.parse returned. */
export function dictionary<T>(entries: Readonly<Record<string, T>> = {}): Dictionary<T> {
  return Object.assign(Object.create(null), entries)
}
