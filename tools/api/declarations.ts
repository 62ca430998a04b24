// Writes the types of the public API: for each package one flat file with all declarations that its entry
// points reach.
import { basename } from 'node:path'
import { type DeclarationFiles, type Declared, Modules, type Target } from './modules.ts'
import {
  applyEdits,
  declaredId,
  type Edit,
  isHidden,
  type Node,
  type Reference,
  referencesIn,
} from './syntax.ts'

/** The files of a report, by their names. */
export type Report = ReadonlyMap<string, string>

export const exportsFile = 'exports.txt'

/** The name under which the files of a report import a package or another project's module. */
export function namespaceOf(name: string): string {
  return `$${name.replace(/\W+/g, '_')}`
}

/**
 * `entries` maps import paths to their sources. `isOpaque` chooses among the classes that no entry point
 * exports those whose members are not part of the API.
 */
export function reportDeclarations(
  files: DeclarationFiles,
  entries: ReadonlyMap<string, string>,
  isOpaque: (folder: string) => boolean,
): Report {
  const modules = new Modules(files)
  const exported = [...entries].flatMap(([entry, source]) =>
    modules.exportsOf(source).map(([name, target]) => ({ entry, name, target })),
  )
  const roots = new Set(exported.flatMap(({ target }) => (target.kind === 'declared' ? [target] : [])))
  // Programs see the members of a base class as those of the exported one.
  const open = new Set(roots)
  for (const { source, statements } of open)
    for (const { superClass } of statements) {
      const base = superClass ? modules.local(source, superClass.name) : null
      if (base?.kind === 'declared') open.add(base)
    }
  const hides = (one: Declared, statement: Node) =>
    statement.type === 'ClassDeclaration' && !open.has(one) && isOpaque(folderOf(one))

  const uses = new Map<Declared, Use[]>()
  for (const waiting = [...roots]; waiting.length > 0; ) {
    const one = waiting.pop()!
    if (uses.has(one)) continue
    const visible = one.statements.filter(statement => !hides(one, statement))
    uses.set(
      one,
      visible.flatMap(referencesIn).flatMap(reference => useOf(modules, one.source, reference)),
    )
    for (const { target } of uses.get(one)!) if (target.kind === 'declared') waiting.push(target)
  }

  const names = flatNames([...uses.keys()], roots)
  const qualified = (target: Use['target']) =>
    target.kind === 'declared'
      ? `${namespaceOf(folderOf(target))}.${names.get(target)}`
      : `${namespaceOf(target.specifier)}${target.name === '*' ? '' : `.${target.name}`}`

  const report = new Map<string, string>()
  for (const [folder, all] of Map.groupBy(uses.keys(), folderOf)) {
    const imports = new Set<string>()
    const spell = (target: Use['target']) => {
      if (target.kind === 'declared' && folderOf(target) === folder) return names.get(target)!
      const [name, path] =
        target.kind === 'declared'
          ? [folderOf(target), `./${folderOf(target)}.js`]
          : [target.specifier, target.specifier]
      imports.add(`import * as ${namespaceOf(name)} from '${path}';\n`)
      return qualified(target)
    }
    const texts = all
      .toSorted((a, b) => (names.get(a)! < names.get(b)! ? -1 : 1))
      .flatMap(one => {
        const edits = uses.get(one)!.map(({ start, end, target }) => ({ start, end, text: spell(target) }))
        return one.statements.map(statement =>
          print(one, statement, names.get(one)!, edits, hides(one, statement)),
        )
      })
    report.set(`${folder}.d.ts`, [...[...imports].sort(), ...texts].join(''))
  }
  const lines = exported.map(({ entry, name, target }) => `${entry} ${name} = ${qualified(target)}\n`)
  return report.set(exportsFile, lines.sort().join(''))
}

interface Use {
  readonly start: number
  readonly end: number
  readonly target: Exclude<Target, { kind: 'namespace' }>
}

function useOf(modules: Modules, source: string, { start, end, name, member, from }: Reference): Use[] {
  const target = from === null ? modules.local(source, name) : modules.imported(source, from, name)
  if (target === null) return []
  if (target.kind !== 'namespace') return [{ start, end, target }]
  if (member === null)
    throw new Error(`${source}: the API report cannot show the type of the whole namespace ${name}`)
  return [{ start, end: member.end, target: modules.exported(target.source, member.name) as Declared }]
}

function folderOf({ source }: Declared): string {
  return source.split(/[/\\]/)[1]!
}

/**
 * Gives each declaration a name that is unique in its package. If names collide, one exported declaration
 * keeps its name, and the others get that of their file.
 */
function flatNames(all: readonly Declared[], exported: ReadonlySet<Declared>): Map<Declared, string> {
  const names = new Map<Declared, string>()
  const sorted = all.toSorted((a, b) => (a.source < b.source ? -1 : 1))
  for (const namesakes of Map.groupBy(sorted, one => `${folderOf(one)} ${one.name}`).values()) {
    const plain = namesakes.length === 1 ? namesakes[0] : namesakes.find(one => exported.has(one))
    const taken = new Set<string>()
    for (const one of namesakes) {
      let name = one === plain ? one.name : one.name + namespaceOf(basename(one.source, '.ts'))
      while (taken.has(name)) name += '_'
      taken.add(name)
      names.set(one, name)
    }
  }
  return names
}

/**
 * Prints a statement without comments and private members, so that only a change of the API changes the
 * report.
 */
function print(
  { text, comments }: Declared,
  statement: Node,
  name: string,
  references: readonly Edit[],
  isOpaque: boolean,
): string {
  if (isOpaque) return `export declare class ${name}${openTypeParameters(statement)} {\n}\n`
  const id = declaredId(statement)!
  const members: Node[] = statement.type === 'ClassDeclaration' ? statement.body.body : []
  const edits = [
    ...references,
    { start: id.start, end: id.start + id.name.length, text: name },
    ...members.filter(isHidden).map(({ start, end }) => ({ start, end, text: '' })),
    ...comments.map(({ start, end, value }) => ({ start, end, text: deprecation(value) })),
  ]
  const code = `${deprecation(statement.comment ?? '')}\nexport ${applyEdits(text, statement, edits)}\n`
  return code.replace(/^\s*\n/gm, '')
}

/** The type parameters of a class, without their constraints. */
function openTypeParameters({ typeParameters }: Node): string {
  return typeParameters
    ? `<${typeParameters.params.map(({ name }: Node) => `${name.name} = unknown`).join(', ')}>`
    : ''
}

function deprecation(comment: string): string {
  return comment.includes('@deprecated') ? '/** @deprecated */' : ''
}
