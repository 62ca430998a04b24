import { splitLines } from '@vivarium/platform'
import { formatProperties } from '@vivarium/platform/internal'

/** Replaces or adds settings in the text of a configuration file, and removes the keys in `without`. */
export function overriding(
  text: string,
  settings: Record<string, string>,
  without: readonly string[] = [],
): string {
  const keyOf = (line: string) => /^\s*([^#!\s=:]+)\s*[=:]/.exec(line)?.[1]
  const kept = splitLines(text).filter(line => {
    const key = keyOf(line)
    return key === undefined || !(key in settings || without.includes(key))
  })
  return `${kept.join('\n').trimEnd()}\n\n# Settings of this process.\n${formatProperties(settings)}`
}
