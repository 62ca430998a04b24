import { type ASTNode, Environment, EvaluationError, ParseError } from '@marcbachmann/cel-js'
import { RE2JS, RE2JSException } from 're2js'
import { RequestError } from '../http.ts'
import { lookUp, recordFields, type ScannedRecord } from './record.ts'

/** An expression that cannot be compiled, or cannot be evaluated for one record. */
export class ExpressionError extends Error {}

/** The time limit for an expression's loops on one record. Evaluation blocks all other dashboard requests. */
const timeoutMs = 1_000
const maxPatterns = 100
const loops = new Set(['all', 'exists', 'exists_one', 'filter'])
/** These macros can double a value at each use, and so exhaust the memory. */
const unboundedMacros = new Set(['map', 'bind'])
/** The names of CEL's built-in constants, which would shadow record fields with the same names. */
const constants = new Set([
  ...['bool', 'bytes', 'double', 'int', 'list', 'map', 'null_type', 'string', 'type', 'uint'],
  ...['cel', 'google', 'optional'],
])

let deadlineMs = 0
let hasTimedOut = false
const patterns = new Map<string, RE2JS>()

function matchesRe2(text: string, source: string): boolean {
  if (patterns.size >= maxPatterns) patterns.clear()
  if (!patterns.has(source)) patterns.set(source, RE2JS.compile(source))
  return patterns.get(source)!.matcher(text).find()
}

function timedOut(): boolean {
  if (!hasTimedOut && performance.now() > deadlineMs) hasTimedOut = true
  return hasTimedOut
}

const environment = new Environment({
  unlistedVariablesAreDyn: true,
  homogeneousAggregateLiterals: false,
  enableOptionalTypes: true,
})
  .registerFunction('string.matchesRe2(string): bool', matchesRe2)
  .registerFunction('timedOut(): bool', timedOut)

// Numbers in JSON are doubles and `2` is an int, so plain CEL would refuse `amount * 2`.
const arithmetic: Record<string, (a: number, b: number) => number> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
  '%': (a, b) => a % b,
}
for (const [sign, apply] of Object.entries(arithmetic))
  for (const signature of [`double ${sign} int: double`, `int ${sign} double: double`])
    environment.registerOperator(signature, (a, b) => apply(Number(a), Number(b)))

/**
 * Compiles a condition in the Common Expression Language. Compiling and evaluating throw ExpressionErrors.
 */
export function compileExpression(typed: string): (record: ScannedRecord) => boolean {
  const source = withReservedWordsAsFields(typed)
  const nodes = nodesOf(checked(source).ast)
  const evaluate = checked(rewritten(source, nodes))
  const names = new Set(['value', ...nodes.flatMap(node => (node.op === 'id' ? node.args : []))])
  const variables = [...names].map(
    name => [name, recordFields.get(name) ?? (({ value }: ScannedRecord) => lookUp(value, [name]))] as const,
  )
  return record => {
    const context: Record<string, unknown> = Object.create(null)
    for (const [name, read] of variables) context[name] = read(record)
    deadlineMs = performance.now() + timeoutMs
    hasTimedOut = false
    let result: unknown
    try {
      result = evaluate(context)
    } catch (error) {
      if (!hasTimedOut) throw explained(error)
    }
    if (hasTimedOut)
      throw new RequestError(
        400,
        `The filter needs more than ${timeoutMs} ms for one record. Use fewer nested loops`,
      )
    if (typeof result !== 'boolean') throw new ExpressionError('the result is neither true nor false')
    return result
  }
}

/**
 * Adds the prefix `value.` to field names that are reserved words in CEL, such as `namespace` and `package`,
 * so that the expression parses.
 */
function withReservedWordsAsFields(source: string): string {
  try {
    environment.parse(source)
    return source
  } catch (error) {
    if (!(error instanceof ParseError) || error.code !== 'reserved_identifier') throw explained(error)
    const at = error.range!.start
    return withReservedWordsAsFields(`${source.slice(0, at)}value.${source.slice(at)}`)
  }
}

/**
 * Returns the descendants of `node` that must not be read as record fields. Examples are the type name
 * `string` in `type(x) == string`, and the loop variable `item` in `items.all(item, item > 0)`.
 */
function nonFieldsBelow(node: ASTNode): ASTNode[] {
  if (node.op === '==' || node.op === '!=' || node.op === 'in') {
    const isTypeCall = (side: ASTNode) => side.op === 'call' && side.args[0] === 'type'
    return node.args.some(isTypeCall) ? nodesOf(node.args.filter(side => !isTypeCall(side))) : []
  }
  if (node.op !== 'rcall') return []
  const [name, receiver, args] = node.args
  if (name === 'of' || name === 'none') return [receiver]
  return loops.has(name)
    ? nodesOf(args).filter(argument => argument.op === 'id' && argument.args === args[0]!.args)
    : []
}

function checked(source: string) {
  try {
    return environment.parse(source)
  } catch (error) {
    throw explained(error)
  }
}

function explained(error: unknown): unknown {
  if (error instanceof ParseError)
    return new ExpressionError(`${error.summary} at position ${(error.range?.start ?? 0) + 1}`)
  if (error instanceof RE2JSException || error instanceof RangeError)
    return new ExpressionError(error.message)
  if (!(error instanceof EvaluationError || (error as Error).name === 'TypeError')) return error
  const { summary = (error as Error).message } = error as { summary?: string }
  return new ExpressionError(summary.replace('matchesRe2', 'matches'))
}

function nodesOf(part: unknown): ASTNode[] {
  if (Array.isArray(part)) return part.flatMap(nodesOf)
  if (typeof part !== 'object' || part === null || !('op' in part)) return []
  return [part as ASTNode, ...nodesOf((part as ASTNode).args)]
}

/**
 * Rewrites an expression to bound its cost. `matches` then uses RE2, as CEL specifies, instead of the
 * library's backtracking RegExp, and loops stop at the deadline. The rewrite also makes names such as `type`
 * and `bytes` refer to record fields instead of CEL's constants.
 */
function rewritten(source: string, nodes: readonly ASTNode[]): string {
  const insertions: [at: number, text: string][] = []
  const after = (from: number, expected: RegExp) => {
    const found = expected.exec(source.slice(from))
    if (found === null) throw new ExpressionError(`unexpected text at position ${from + 1}`)
    return from + found[0].length
  }
  const nonFields = new Set(nodes.flatMap(nonFieldsBelow))
  for (const node of nodes) {
    if (node.op === 'id' && constants.has(node.args) && !nonFields.has(node))
      insertions.push([node.start, 'value.'])
    if (node.op !== 'rcall') continue
    const [name, receiver, [variable]] = node.args
    if (unboundedMacros.has(name))
      throw new ExpressionError(`${name}() is not supported; use exists() or all()`)
    if (name === 'matches') insertions.push([after(receiver.end, /^[\s)]*\.\s*matches/), 'Re2'])
    if (loops.has(name) && variable !== undefined)
      insertions.push([after(variable.end, /^[\s)]*,/), 'timedOut() ? false : '])
  }
  return insertions
    .reverse()
    .sort(([a], [b]) => b - a)
    .reduce((text, [at, inserted]) => text.slice(0, at) + inserted + text.slice(at), source)
}
