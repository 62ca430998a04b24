import { javaPattern, javaReplacement } from '../java/pattern.ts'

/** The parts of `primary/instance@REALM`. The instance of a service is its host name. */
export interface Principal {
  readonly primary: string
  readonly instance: string | null
  readonly realm: string | null
}

/** Returns null for a name with more than two components, which Apache's servers refuse too. */
export function parsePrincipal(name: string): Principal | null {
  const [, primary, instance = null, realm = null] =
    /^([^/@]*)(?:\/([^/@]*))?(?:@([^/@]*))?$/.exec(name) ?? []
  return primary === undefined ? null : { primary, instance, realm }
}

/** Returns the short name of a principal; null if no rule gives one. */
export type AuthToLocal = (principal: Principal, defaultRealm: string | null) => string | null

const ruleSyntax =
  /\s*(?:DEFAULT|RULE:\[(\d+):([^\]]*)\](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g)?)?\/?([LU])?)\s*/y

/**
 * Parses `auth_to_local` rules, which are separated by white space. A rule is either `DEFAULT` or
 * `RULE:[components:format](pattern)s/from/to/g`. The second form may end in `/L` or `/U`, to convert the
 * result to lower or upper case. The first rule that applies to a principal is used. Error messages have no
 * subject, so that the caller can put the setting's name in front.
 */
export function parseAuthToLocal(text: string): AuthToLocal {
  const rules: AuthToLocal[] = []
  const scan = new RegExp(ruleSyntax)
  while (scan.lastIndex < text.length) {
    const rest = text.slice(scan.lastIndex)
    const match = scan.exec(text)
    if (match === null)
      throw new Error(`has "${rest}" where DEFAULT or RULE:[n:format](pattern)s/from/to/ must be`)
    rules.push(match[1] === undefined ? defaultRule : ruleOf(match))
  }
  return (principal, defaultRealm) => {
    for (const rule of rules) {
      const name = rule(principal, defaultRealm)
      if (name !== null) return /[/@]/.test(name) ? null : name
    }
    return null
  }
}

const defaultRule: AuthToLocal = ({ primary, realm }, defaultRealm) =>
  realm === defaultRealm ? primary : null

function ruleOf([
  text,
  count,
  format = '',
  pattern,
  from,
  to = '',
  global,
  letters,
]: RegExpExecArray): AuthToLocal {
  const invalid = [...format.matchAll(/\$(\d*)/g)].find(
    ([, index]) => !index || Number(index) > Number(count),
  )
  if (invalid !== undefined)
    throw new Error(`refers to ${invalid[0]} in ${text.trim()}, which has only $0 to $${count}`)
  const whole = pattern === undefined ? null : javaPattern(pattern, 'whole')
  const replaced = from === undefined ? null : javaPattern(from, global ? 'all' : 'first')
  const replacement = javaReplacement(to)
  return ({ primary, instance, realm }) => {
    const parts = [realm ?? '', primary, ...(instance === null ? [] : [instance])]
    if (parts.length - 1 !== Number(count)) return null
    const base = format.replace(/\$(\d+)/g, (_, index: string) => parts[Number(index)]!)
    if (whole !== null && !whole.test(base)) return null
    const name = replaced === null ? base : base.replace(replaced, replacement)
    return letters === 'L' ? name.toLowerCase() : letters === 'U' ? name.toUpperCase() : name
  }
}
