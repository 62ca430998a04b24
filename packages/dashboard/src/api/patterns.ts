/** Whether a name matches a pattern, in which * stands for any characters. */
export function matchesPattern(pattern: string, name: string): boolean {
  const [start = '', ...others] = pattern.split('*')
  if (others.length === 0) return name === pattern
  const end = others.pop()!
  if (!name.startsWith(start) || !name.endsWith(end) || name.length < start.length + end.length) return false
  let at = start.length
  for (const part of others) {
    const found = name.indexOf(part, at)
    if (found < 0) return false
    at = found + part.length
  }
  return at <= name.length - end.length
}

/** Without patterns, every name matches. */
export function matchesAny(patterns: readonly string[] | undefined, name: string): boolean {
  return patterns === undefined || patterns.some(pattern => matchesPattern(pattern, name))
}
