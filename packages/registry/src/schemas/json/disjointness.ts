import { type Conjunction, conjunctionOf, inBranch, isAlternatives, typedSchemas } from './constraints.ts'
import { requiredOf } from './container-rules.ts'
import type { Effort } from './judge.ts'

/** How many levels of properties and alternatives are searched for a difference. */
const maxDepth = 6

/** Whether no value can meet both. False also means that this could not be shown. */
export function areDisjoint(a: Conjunction, b: Conjunction, effort: Effort, depth = 0): boolean {
  effort.spend()
  const types = a.types.intersection(b.types)
  if (types.size === 0 || haveDisjointEnums(a, b)) return true
  if (depth >= maxDepth) return false
  const splits = (whole: Conjunction, other: Conjunction) => {
    const alternatives = whole.constraints.find(isAlternatives)
    return alternatives?.branches.every(one =>
      areDisjoint(inBranch(whole, alternatives, one), other, effort, depth + 1),
    )
  }
  if (types.size === 1 && types.has('object') && haveDiscriminator(a, b, effort, depth)) return true
  return splits(a, b) ?? splits(b, a) ?? false
}

function haveDisjointEnums(a: Conjunction, b: Conjunction): boolean {
  const [first, second] = [a, b].map(
    ({ constraints }) => constraints.find(one => one.kind === 'enum')?.values,
  )
  if (first === undefined || second === undefined) return false
  const [small, large] = first.size < second.size ? [first, second] : [second, first]
  return small.keys().every(value => !large.has(value))
}

/** Whether one of them requires a property for which they allow no common value. */
function haveDiscriminator(a: Conjunction, b: Conjunction, effort: Effort, depth: number): boolean {
  const [first, second] = [typedSchemas(a), typedSchemas(b)]
  return [...requiredOf([...first, ...second])].some(name => {
    const [left, right] = [first, second].map(schemas =>
      schemas.flatMap(schema => effort.schemasFor(schema, name, 'certain')).map(conjunctionOf),
    )
    return left!.some(one => right!.some(other => areDisjoint(one, other, effort, depth + 1)))
  })
}
