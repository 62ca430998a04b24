// Decides whether programs that compiled against a released report still compile against the current one.
//
// The compiler decides. Each released declaration is compared with its successor, and the names inside it
// stand for their successors too. So a change is reported where it is made, and a class with a new method
// still fits where it was passed before.
import { compile } from './compiler.ts'
import { exportsFile, namespaceOf, type Report } from './declarations.ts'
import {
  applyEdits,
  declaredId,
  type Edit,
  type Node,
  parse,
  type Reference,
  referencesIn,
} from './syntax.ts'

/** A statement of a report. `name` is qualified: `$streams.Topology`. */
interface Statement {
  readonly name: string
  readonly file: string
  readonly text: string
  readonly node: Node
  readonly references: readonly (Reference & { readonly target: string })[]
}

/** Code that compiles only if `name` is still compatible. Of several alternatives, one must compile. */
interface Check {
  readonly name: string
  readonly alternatives: readonly string[]
}

/** Returns one text for each name that is removed or narrowed. */
export function findBreaks(released: Report, current: Report): string[] {
  const [before, now] = [exportsOf(released), exportsOf(current)]
  const statements = statementsOf(released)
  const currentNames = new Set(statementsOf(current).map(({ name }) => name))
  // A constant that is not exported only serves to derive types, as a validation schema does. These types are
  // compared instead.
  const kept = statements.filter(
    ({ name, node }) => currentNames.has(name) && node.type !== 'VariableDeclaration',
  )
  const successors = new Map(kept.map(({ name }) => [name, name]))
  for (const [key, name] of before) if (currentNames.has(now.get(key)!)) successors.set(name, now.get(key)!)

  const { inputs, outputs } = directions(statements, new Set(before.values()))
  const checks = statements
    .filter(({ name }) => successors.has(name))
    .flatMap(one =>
      checksOf(one, successors, { isInput: inputs.has(one.name), isOutput: outputs.has(one.name) }),
    )
  const removed = [...before.keys()].filter(key => !now.has(key)).map(key => `${key} is no longer exported`)
  return [...new Set([...removed, ...runChecks(released, current, statements, successors, checks)])]
}

function exportsOf(report: Report): Map<string, string> {
  const lines = (report.get(exportsFile) ?? '').split('\n').filter(line => line !== '')
  return new Map(lines.map(line => line.split(' = ') as [string, string]))
}

function statementsOf(report: Report): Statement[] {
  return declarationFiles(report).flatMap(([file, text]) => {
    const own = namespaceOf(file.replace('.d.ts', ''))
    const nodes: Node[] = parse(text).statements.flatMap(({ declaration }) => declaration ?? [])
    return nodes.map(node => ({
      name: `${own}.${declaredId(node)!.name}`,
      file,
      text,
      node,
      references: referencesIn(node).map(reference =>
        reference.name.startsWith('$') && reference.member !== null
          ? { ...reference, end: reference.member.end, target: `${reference.name}.${reference.member.name}` }
          : { ...reference, target: `${own}.${reference.name}` },
      ),
    }))
  })
}

function declarationFiles(report: Report): [string, string][] {
  return [...report].filter(([file]) => file.endsWith('.d.ts'))
}

/**
 * Finds the types that programs pass in, and those that they get, starting from the exported functions,
 * classes and constants.
 */
function directions(statements: readonly Statement[], exported: ReadonlySet<string>) {
  const byName = Map.groupBy(statements, ({ name }) => name)
  const [inputs, outputs] = [new Set<string>(), new Set<string>()]
  const visit = (name: string, isInput: boolean): void => {
    const all = byName.get(name) ?? []
    // Programs do not implement our classes: they only pass on the instances that they got.
    const asInput = isInput && !all.some(({ node }) => node.type === 'ClassDeclaration')
    const seen = asInput ? inputs : outputs
    if (seen.has(name)) return
    seen.add(name)
    for (const { references } of all) for (const one of references) visit(one.target, one.isInput !== asInput)
  }
  for (const { name, node } of statements) if (exported.has(name) && !isType(node)) visit(name, false)
  return { inputs, outputs }
}

function isType({ type }: Node): boolean {
  return type === 'TSInterfaceDeclaration' || type === 'TSTypeAliasDeclaration'
}

function checksOf(
  statement: Statement,
  successors: ReadonlyMap<string, string>,
  { isInput, isOutput }: { isInput: boolean; isOutput: boolean },
): Check[] {
  const { name, node } = statement
  const [before, now] = [`released${name}`, `current${successors.get(name)}`]
  const check = (...alternatives: string[]) => ({ name, alternatives })
  const asValue = check(`(now: typeof ${now}): typeof ${before} => now`)
  if (!isType(node) && node.type !== 'ClassDeclaration') return [asValue]
  // The compiler cannot relate two generic conditional types, even equal ones. The programs of earlier
  // releases test those.
  if (
    node.type === 'TSTypeAliasDeclaration' &&
    / extends .* \? /s.test(statement.text.slice(node.typeAnnotation.start, node.end))
  )
    return []

  const parameters = node.typeParameters
    ? rewrite(statement, node.typeParameters, successors).replace(/\b(in|out) (?=\w)/g, '')
    : ''
  const names = node.typeParameters ? `<${node.typeParameters.params.map((one: Node) => one.name.name)}>` : ''
  const fits = (from: string, to: string) => `${parameters}(value: ${from}): ${to} => value`
  const [accepts, delivers] = [fits(before + names, now + names), fits(now + names, before + names)]
  if (node.type === 'ClassDeclaration') return [asValue, check(delivers)]
  // An object literal may name only known fields, so not even an optional field can go.
  const keepsFields = check(fits(`keyof ${before}${names}`, `keyof ${now}${names}`))
  if (isInput && !isOutput) return [keepsFields, check(accepts)]
  // The keys of a table, such as the settings, are a union, too.
  const isUnion =
    node.typeAnnotation?.type === 'TSUnionType' ||
    statement.text.slice(node.start, node.end).includes('keyof typeof')
  // A result may get new fields, and a union new cases. A type that goes both ways may change as either does.
  return [keepsFields, isOutput && !isInput && !isUnion ? check(delivers) : check(delivers, accepts)]
}

/** Prints a part of a released statement, in which each name stands for its successor. */
function rewrite(
  { text, references }: Statement,
  part: Pick<Node, 'start' | 'end'>,
  successors: ReadonlyMap<string, string>,
): string {
  const edits: Edit[] = references
    .filter(({ target }) => successors.has(target))
    .map(({ start, end, target }) => ({ start, end, text: `current${successors.get(target)}` }))
  return applyEdits(text, part, edits)
}

/**
 * Prints a released statement for the comparison. The compiler accepts a narrowed parameter of a method or
 * constructor, but not of a property. So methods become properties, and a class becomes an interface and a
 * constant.
 */
function strictForm(statement: Statement, successors: ReadonlyMap<string, string>): string {
  const { node, text } = statement
  const print = (part: Pick<Node, 'start' | 'end'> | null) =>
    part ? rewrite(statement, part, successors) : ''
  if (node.type !== 'ClassDeclaration' && node.type !== 'TSInterfaceDeclaration')
    return `export ${print(node)}`
  const signature = (member: Node) => {
    const { typeParameters, params, returnType } = member.value ?? member
    const result = returnType ? print(returnType) : ': unknown'
    return `${print(member.kind === 'constructor' ? node.typeParameters : typeParameters)}(${params.map(print).join(', ')})${result};`
  }
  const keyOf = ({ key, computed, optional }: Node) =>
    `${computed ? `[${print(key)}]` : text.slice(key.start, key.end)}${optional ? '?' : ''}`
  const body = (members: readonly Node[]) => {
    const methods = Map.groupBy(
      members.filter(({ kind }) => kind === 'method'),
      keyOf,
    )
    return [
      ...[...methods].map(([key, overloads]) => `${key}: { ${overloads.map(signature).join(' ')} };`),
      ...members.filter(({ kind }) => kind === 'constructor').map(one => `new ${signature(one)}`),
      ...members
        .filter(({ kind }) => kind !== 'method' && kind !== 'constructor')
        .map(one =>
          print(one)
            .replace(/^(static |abstract )+/, '')
            .replace(/ = (.*);$/, ': $1;'),
        ),
    ].join('\n')
  }
  const members = (node.body.body as Node[]).filter(({ accessibility }) => !accessibility)
  const isStatic = (member: Node) => member.static || member.kind === 'constructor'
  // An interface keeps its released bases, or it would seem to have had the fields that those have gained
  // since.
  const bases = node.superClass
    ? print(node.superClass) + print(node.superTypeArguments)
    : (node.extends ?? []).map(({ start, end }: Node) => text.slice(start, end)).join(', ')
  const type = `export interface ${node.id.name}${print(node.typeParameters)}${bases && ` extends ${bases}`} {\n${body(members.filter(one => !isStatic(one)))}\n}`
  if (node.type !== 'ClassDeclaration') return type
  const statics = members.filter(one => isStatic(one) && !(node.abstract && one.kind === 'constructor'))
  return `${type}\nexport declare const ${node.id.name}: {\n${body(statics)}\n};`
}

/** Compiles the checks, and returns the compiler's reasons for those that fail. */
function runChecks(
  released: Report,
  current: Report,
  statements: readonly Statement[],
  successors: ReadonlyMap<string, string>,
  checks: readonly Check[],
): string[] {
  const importsOf = (report: Report, side: string, path: string) =>
    declarationFiles(report)
      .map(([file]) => file.replace('.d.ts', ''))
      .map(name => `import type * as ${side}${namespaceOf(name)} from '${path}/${side}/${name}.js';`)
      .join(' ')
  const files = new Map(declarationFiles(current).map(([file, text]) => [`current/${file}`, text]))
  const lines = checks.flatMap(check => check.alternatives.map(code => ({ check, code })))
  for (const [file, text] of declarationFiles(released)) {
    const own = statements.filter(one => one.file === file).map(one => strictForm(one, successors))
    const head = [importsOf(current, 'current', '..'), ...(text.match(/^import .*/gm) ?? [])]
    files.set(`released/${file}`, [...head, ...own].join('\n'))
  }
  const head = `${importsOf(released, 'released', '.')} ${importsOf(current, 'current', '.')}`
  files.set(
    'checks.ts',
    [head, ...lines.map(({ code }) => `void (${code.replaceAll('\n', ' ')});`)].join('\n'),
  )

  const failed = new Map<number, string>()
  for (const error of compile(files)) {
    const [, line, reason] = /^checks\.ts\((\d+),\d+\): error TS\d+: (.*)/s.exec(error) ?? []
    if (line === undefined || line === '1') throw new Error(`the API reports cannot be compared: ${error}`)
    failed.set(Number(line) - 2, reason!.replace(/import\("[^"]*"[^)]*\)\./g, ''))
  }
  return [...Map.groupBy(failed, ([index]) => lines[index]!.check)]
    .filter(([check, failures]) => failures.length === check.alternatives.length)
    .map(([{ name }, failures]) => `${name} is narrowed: ${failures[0]![1]}`)
}
