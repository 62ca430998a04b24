/**
 * Maps the distinguished name of a client's certificate to a user name. Returns null if no rule matches; the
 * client is then rejected.
 */
export type PrincipalMapping = (name: string) => string | null

const rule = /\s*(?:(DEFAULT)|RULE:((?:\\.|[^/\\])*)\/((?:\\.|[^/\\])*)\/([LU]?))\s*(?:,|$)/y

/**
 * Reads `ssl.principal.mapping.rules`: a list of `RULE:pattern/replacement/`, with L or U at the end for
 * lower or upper case, and `DEFAULT`, which keeps the name. The first rule whose pattern matches the whole
 * name decides (KIP-371).
 */
export function parsePrincipalMapping(text: string): PrincipalMapping {
  const rules: PrincipalMapping[] = []
  rule.lastIndex = 0
  while (rule.lastIndex < text.length) {
    const match = rule.exec(text)
    if (match === null) throw new Error('is not a list of DEFAULT and RULE:pattern/replacement/[LU]')
    const [, isDefault, pattern, replacement, letters] = match
    if (isDefault !== undefined) {
      rules.push(name => name)
      continue
    }
    const whole = new RegExp(`^(?:${pattern})$`, 'u')
    rules.push(name => {
      if (!whole.test(name)) return null
      const user = name.replace(whole, replacement!)
      return letters === 'L' ? user.toLowerCase() : letters === 'U' ? user.toUpperCase() : user
    })
  }
  return name => {
    for (const map of rules) {
      const user = map(name)
      if (user !== null) return user
    }
    return null
  }
}
