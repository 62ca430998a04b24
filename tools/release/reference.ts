// Writes the reference of the libraries from the declarations in their sources, a page for each:
// `npm run reference -- FOLDER`. These pages go into the package, whose build must not need the generators of
// the site (tools/site/).
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseSync } from 'rolldown/utils'
import { type Entry, importName, type Published, publishedPackages } from './published.ts'
import { Types } from './types.ts'

type Program = ReturnType<typeof parseSync>['program']

interface Declaration {
  readonly name: string
  readonly about: string
  readonly code: string
}

/** The packages that users import. The other packages are parts of servers. */
const libraryFolders = ['kafka-client', 'zookeeper-client', 'streams', 'testing', 'kafkajs']

/** Lists the public entry points of the libraries, each with the name under which programs import it. */
export function libraryEntries(): { name: string; library: Published; entry: Entry }[] {
  return publishedPackages()
    .filter(({ folder }) => libraryFolders.includes(folder))
    .flatMap(library =>
      library.entries
        .filter(({ name, hasTypes }) => hasTypes && !name.startsWith('./internal'))
        .map(entry => ({ name: importName(library.folder, entry.name), library, entry })),
    )
}

/** Writes a page for each entry point of the libraries, and an index. */
export function writeReference(into: string, types: Types): void {
  mkdirSync(into, { recursive: true })
  const pages = libraryEntries().map(({ name, library, entry }) => {
    const file = `${name.replace(/^vivarium\//, '').replaceAll('/', '-')}.md`
    writeFileSync(join(into, file), page(name, library, entry, types))
    return `- [${name}](${file})\n`
  })
  writeFileSync(
    join(into, 'README.md'),
    `# Reference\n\nEach page lists what a library exports, with the types and comments of its sources.\n\n${pages.join('')}`,
  )
}

function page(name: string, { folder, manifest }: Published, entry: Entry, types: Types): string {
  const declarations = [...exported(entry.source, types)].sort((a, b) => (a.name < b.name ? -1 : 1))
  const parts = declarations.map(
    ({ name: own, about, code }) =>
      `## ${own}\n\n${about === '' ? '' : `${about}\n\n`}\`\`\`ts\n${code}\n\`\`\`\n`,
  )
  const also = `@vivarium/${folder}${entry.name.slice(1)}`
  return `# ${name}\n\n${manifest.description}\nThe same library is also called \`${also}\`.\n\n${parts.join('\n')}`
}

/** Yields the exports of a source, or those with the wanted names, from wherever they are declared. */
function* exported(
  source: string,
  types: Types,
  wanted?: ReadonlyMap<string, string>,
): Generator<Declaration> {
  const text = types.textOf(source)
  const { program, comments } = parseSync(`${source}.d.ts`, text)
  const nameFor = (own: string) => (wanted === undefined ? own : wanted.get(own))
  for (const node of program.body) {
    if (node.type === 'ExportNamedDeclaration' && node.declaration) {
      for (const own of declaredNames(node.declaration)) {
        const name = nameFor(own)
        if (name === undefined) continue
        const comment = comments.findLast(
          ({ end }) => end <= node.start && text.slice(end, node.start).trim() === '',
        )
        yield {
          name,
          about: comment ? plain(comment.value) : '',
          code: signature(text.slice(node.start, node.end)),
        }
      }
    } else if (node.type === 'ExportNamedDeclaration') {
      const names = node.specifiers.flatMap(({ local, exported: outer }) => {
        const name = nameFor(nameOf(outer))
        return name === undefined ? [] : [[nameOf(local), name] as const]
      })
      if (names.length === 0) continue
      const from = node.source?.value ?? importedFrom(program, names[0]![0])
      const target = from === null ? null : types.resolve(source, from)
      if (target !== null) yield* exported(target, types, new Map(names))
    } else if (node.type === 'ExportAllDeclaration' && !node.exported) {
      const target = types.resolve(source, node.source.value)
      if (target !== null) yield* exported(target, types, wanted)
    }
  }
}

function declaredNames(declaration: object): string[] {
  const { id, declarations } = declaration as {
    id?: { name: string }
    declarations?: { id: { name: string } }[]
  }
  return id ? [id.name] : (declarations ?? []).map(one => one.id.name)
}

function nameOf(word: object): string {
  const { name, value } = word as { name?: string; value?: string }
  return name ?? value!
}

/** The module from which a file imports a name that it re-exports. */
function importedFrom({ body }: Program, name: string): string | null {
  for (const node of body)
    if (node.type === 'ImportDeclaration' && node.specifiers.some(({ local }) => local.name === name))
      return node.source.value
  return null
}

/** The text of a comment without its stars. */
function plain(comment: string): string {
  return comment
    .split('\n')
    .map(line => line.replace(/^\s*\*+ ?/, '').trimEnd())
    .join('\n')
    .trim()
}

/** A declaration without the parts that no program can use. */
function signature(code: string): string {
  return code
    .replace(/^export (declare )?/, '')
    .replace(/^\s+(#private|(private|protected) .*);\n/gm, '')
    .trim()
}

if (import.meta.main) {
  using types = new Types(publishedPackages())
  const into = resolve(process.argv[2] ?? 'release/reference')
  writeReference(into, types)
  console.log(`${into} has the reference. Start with README.md there.`)
}
