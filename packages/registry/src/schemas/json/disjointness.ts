import type { WorkBudget } from './comparator.ts'
import { type Conjunction, conjunctionOf, inBranch, isAlternatives, typedSchemas } from './constraints.ts'
import { requiredOf } from './container-rules.ts'

/** How many levels of properties and alternatives are searched for a difference. */
const maxDepth = 6

/** Whether no value can satisfy both. False may also mean that this could not be proved. */
export function areDisjoint(a: Conjunction, b: Conjunction, budget: WorkBudget, depth = 0): boolean {
  budget.spend()
  const types = a.types.intersection(b.types)
  if (types.size === 0 || haveDisjointEnums(a, b)) return true
  if (depth >= maxDepth) return false
  const splits = (whole: Conjunction, other: Conjunction) => {
    const alternatives = whole.constraints.find(isAlternatives)
    return alternatives?.branches.every(branch =>
      areDisjoint(inBranch(whole, alternatives, branch), other, budget, depth + 1),
    )
  }
  if (types.size === 1 && types.has('object') && haveDiscriminator(a, b, budget, depth)) return true
  return splits(a, b) ?? splits(b, a) ?? false
}

function haveDisjointEnums(a: Conjunction, b: Conjunction): boolean {
  const [first, second] = [a, b].map(
    ({ constraints }) => constraints.find(constraint => constraint.kind === 'enum')?.values,
  )
  if (first === undefined || second === undefined) return false
  const [small, large] = first.size < second.size ? [first, second] : [second, first]
  return small.keys().every(value => !large.has(value))
}

/**
 * Whether some property distinguishes the two schemas: at least one schema requires the property, and no
 * value of the property is valid in both schemas.
 */
function haveDiscriminator(a: Conjunction, b: Conjunction, budget: WorkBudget, depth: number): boolean {
  const [first, second] = [typedSchemas(a), typedSchemas(b)]
  return [...requiredOf([...first, ...second])].some(name => {
    const [left, right] = [first, second].map(schemas =>
      schemas.flatMap(schema => budget.schemasFor(schema, name, 'certain')).map(conjunctionOf),
    )
    return left!.some(leftSchema => right!.some(other => areDisjoint(leftSchema, other, budget, depth + 1)))
  })
}
