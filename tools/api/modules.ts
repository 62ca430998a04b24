// Follows imports and exports through the declaration files of the packages, to where a name is declared.
import { declaredId, type Node, parse } from './syntax.ts'

/** The declaration files, by the paths of their sources. */
export interface DeclarationFiles {
  textOf(source: string): string
  /** The source that an import resolves to; null if it belongs to another project. */
  resolve(importer: string, specifier: string): string | null
}

/** All statements of a file that declare one name: overloads, or a value and a type. */
export interface Declared {
  readonly kind: 'declared'
  readonly name: string
  readonly source: string
  readonly text: string
  readonly comments: readonly Node[]
  readonly statements: Node[]
}

export type Target =
  | Declared
  | { readonly kind: 'namespace'; readonly source: string }
  /** `name` is `*` for the whole module. */
  | { readonly kind: 'foreign'; readonly specifier: string; readonly name: string }

interface Module {
  readonly locals: Map<string, () => Target>
  readonly exports: Map<string, () => Target>
}

export class Modules {
  readonly #files: DeclarationFiles
  readonly #modules = new Map<string, Module>()

  constructor(files: DeclarationFiles) {
    this.#files = files
  }

  /** The exports of a source. Those of an exported namespace have a dot in their name. */
  exportsOf(source: string): [name: string, target: Exclude<Target, { kind: 'namespace' }>][] {
    return [...this.#module(source).exports].flatMap(([name, find]) => {
      const target = find()
      if (target.kind !== 'namespace') return [[name, target]]
      return this.exportsOf(target.source).map(
        ([inner, one]) => [`${name}.${inner}`, one] as [string, typeof one],
      )
    })
  }

  /** The meaning of a name inside a source; null for a global name. */
  local(source: string, name: string): Target | null {
    return this.#module(source).locals.get(name)?.() ?? null
  }

  exported(source: string, name: string): Target {
    const find = this.#module(source).exports.get(name)
    if (find === undefined) throw new Error(`${source} does not export ${name}`)
    return find()
  }

  imported(importer: string, specifier: string, name: string): Target {
    const source = this.#files.resolve(importer, specifier)
    if (source === null) return { kind: 'foreign', specifier, name }
    return name === '*' ? { kind: 'namespace', source } : this.exported(source, name)
  }

  #module(source: string): Module {
    return this.#modules.getOrInsertComputed(source, () => this.#read(source))
  }

  #read(source: string): Module {
    const text = this.#files.textOf(source)
    const { statements, comments } = parse(text)
    const locals: Module['locals'] = new Map()
    const exports: Module['exports'] = new Map()
    for (const statement of statements) {
      const from: string | undefined = statement.source?.value
      const declaration: Node = statement.declaration ?? statement
      const name: string | undefined = declaredId(declaration)?.name
      if (name !== undefined) {
        const fresh: Declared = { kind: 'declared', name, source, text, comments, statements: [] }
        const declared = locals.getOrInsert(name, () => fresh)() as Declared
        declared.statements.push(declaration)
        if (declaration !== statement) exports.set(name, () => declared)
      } else if (statement.type === 'ImportDeclaration') {
        for (const { type, local, imported } of statement.specifiers) {
          const wanted = imported?.name ?? (type === 'ImportDefaultSpecifier' ? 'default' : '*')
          locals.set(local.name, () => this.imported(source, from!, wanted))
        }
      } else if (statement.type === 'ExportNamedDeclaration') {
        for (const { local, exported } of statement.specifiers)
          exports.set(exported.name, () =>
            from ? this.imported(source, from, local.name) : locals.get(local.name)!(),
          )
      } else if (statement.type === 'ExportAllDeclaration' && statement.exported) {
        exports.set(statement.exported.name, () => this.imported(source, from!, '*'))
      } else if (statement.type === 'ExportAllDeclaration') {
        for (const [inner, find] of this.#module(this.#files.resolve(source, from!)!).exports)
          exports.set(inner, find)
      } else
        throw new Error(`${source}: the API report does not know statements of the kind ${statement.type}`)
    }
    return { locals, exports }
  }
}
