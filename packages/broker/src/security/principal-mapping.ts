import { javaPattern, javaReplacement } from '@vivarium/platform/internal'

/**
 * Maps the distinguished name of a client's certificate to a user name. Returns null if no rule matches; the
 * client is then rejected.
 */
export type PrincipalMapping = (name: string) => string | null

const ruleSyntax = /\s*(?:(DEFAULT)|RULE:((?:\\.|[^/\\])*)\/((?:\\.|[^/\\])*)\/([LU]?))?\s*(?:,|$)/y

/**
 * Reads `ssl.principal.mapping.rules`: a list of `RULE:pattern/replacement/`, with L or U at the end for
 * lower or upper case, and `DEFAULT`, which keeps the name. The first rule whose pattern matches the whole
 * name decides (KIP-371).
 */
export function parsePrincipalMapping(text: string): PrincipalMapping {
  return parseRules(text, (pattern, replacement) => {
    const [whole, all] = [javaPattern(pattern, 'whole'), javaPattern(pattern, 'all')]
    const translated = javaReplacement(replacement)
    // Apache's brokers replace every match, so an unanchored `.*` also matches the empty text at the end.
    return name => (whole.test(name) ? name.replace(all, translated) : null)
  })
}

/**
 * Reads the rules for the former names of certificates, in JavaScript's dialect, because stored ACLs may name the
 * results. Rules that are invalid in that dialect map no name.
 */
export function parseFormerMapping(text: string): PrincipalMapping {
  try {
    return parseRules(text, (pattern, replacement) => {
      const whole = new RegExp(`^(?:${pattern})$`, 'u')
      return name => {
        const masked = withoutFalseAttributes(name)
        return whole.test(masked) ? masked.replace(whole, replacement).replaceAll(mask, '=') : null
      }
    })
  } catch (error) {
    if (error instanceof SyntaxError) return () => null
    throw error
  }
}

/** No name contains this character, because control characters are escaped. */
const mask = '\0'
const falseAttribute = /(?<=[Cc][Nn]|[Oo][Uu]|UID|DC|O|L|ST|C|emailAddress|serialNumber)=/g

/**
 * Unlike Java's name, a former name does not escape `=` within a value. A rule that looks for `CN=` would take
 * `CN=eve,OU=CN=admin` for admin, so such an `=` is hidden from the rules.
 */
function withoutFalseAttributes(name: string): string {
  return name.replace(
    /=((?:\\.|[^,+\\])*)/gs,
    (_, value: string) => `=${value.replace(falseAttribute, mask)}`,
  )
}

function parseRules(
  text: string,
  compile: (pattern: string, replacement: string) => PrincipalMapping,
): PrincipalMapping {
  const rules: PrincipalMapping[] = []
  const scan = new RegExp(ruleSyntax)
  while (scan.lastIndex < text.length) {
    const match = scan.exec(text)
    if (match === null) throw new Error('is not a list of DEFAULT and RULE:pattern/replacement/[LU]')
    const [, isDefault, pattern, replacement, letters] = match
    if (isDefault !== undefined) rules.push(name => name)
    if (pattern === undefined) continue
    const map = compile(pattern, replacement!)
    rules.push(name => {
      const user = map(name)
      return (letters === 'L' ? user?.toLowerCase() : letters === 'U' ? user?.toUpperCase() : user) ?? null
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
