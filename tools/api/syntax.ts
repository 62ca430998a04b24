// Reads type declarations (`.d.ts`): which names a statement declares, and which names it refers to.
import { parseSync } from 'rolldown/utils'

/**
 * A node of the syntax tree. The tree has a hundred kinds of node, of which this folder needs a few fields.
 */
// biome-ignore lint/suspicious/noExplicitAny: fields differ from kind to kind
export type Node = { type: string; start: number; end: number } & Record<string, any>

/** A replacement of the text between two positions. */
export interface Edit {
  readonly start: number
  readonly end: number
  readonly text: string
}

/** A use of a name that is declared elsewhere. */
export interface Reference {
  readonly start: number
  readonly end: number
  readonly name: string
  /** The name after the first dot, as `Key` in `config.Key`, and where it ends. */
  readonly member: { readonly name: string; readonly end: number } | null
  /** The module, for `import('./x.ts').Name`. */
  readonly from: string | null
  /** Whether programs pass values of this type in (a parameter), rather than receive them. */
  readonly isInput: boolean
}

/** Parses declarations. Each of them, and each member of a class, gets the text above it as its `comment`. */
export function parse(text: string): { statements: Node[]; comments: Node[] } {
  const { program, comments, errors } = parseSync('declarations.d.ts', text)
  if (errors.length > 0)
    throw new Error(`invalid declarations: ${errors[0]!.message}\n${errors[0]!.codeframe}`)
  const above = new Map(
    comments.map(({ end, value }) => [end + text.slice(end, end + 80).search(/\S/), value]),
  )
  for (const statement of program.body as Node[]) {
    const declaration: Node = statement.declaration ?? statement
    declaration.comment = above.get(statement.start)
    if (declaration.type === 'ClassDeclaration')
      for (const member of declaration.body.body) member.comment = above.get(member.start)
  }
  return { statements: program.body as Node[], comments: comments as Node[] }
}

/** The identifier that a statement declares; null for imports and exports. */
export function declaredId(statement: Node): Node | null {
  return statement.id ?? statement.declarations?.[0].id ?? null
}

export function applyEdits(
  text: string,
  { start, end }: Pick<Node, 'start' | 'end'>,
  edits: readonly Edit[],
): string {
  let result = ''
  let position = start
  for (const edit of edits.toSorted((a, b) => a.start - b.start || b.end - a.end)) {
    // An edit inside a part that is already replaced has no effect.
    if (edit.start < position || edit.end > end) continue
    result += text.slice(position, edit.start) + edit.text
    position = edit.end
  }
  return result + text.slice(position, end)
}

/**
 * Whether a member of a class is private or `@internal`. A private constructor is not hidden, because it
 * forbids `new`.
 */
export function isHidden(member: Node): boolean {
  return (
    member.comment?.includes('@internal') ||
    member.key?.type === 'PrivateIdentifier' ||
    (member.accessibility === 'private' && member.kind !== 'constructor')
  )
}

/** The field of each kind of node that holds a reference. */
const referring: Readonly<Record<string, string>> = {
  TSTypeReference: 'typeName',
  TSTypeQuery: 'exprName',
  TSInterfaceHeritage: 'expression',
  TSClassImplements: 'expression',
  ClassDeclaration: 'superClass',
}

export function referencesIn(statement: Node): Reference[] {
  const found: Reference[] = []
  const typeParameters = new Set<string>()
  const visit = (node: Node, isInput: boolean): void => {
    if (isHidden(node)) return
    if (node.type === 'TSTypeParameter') typeParameters.add(node.name.name)
    if (node.type === 'TSImportType' && node.qualifier)
      found.push({ ...leftmost(node.qualifier), start: node.start, from: node.source.value, isInput })
    const name: Node | null = node.computed ? node.key : node[referring[node.type] ?? '']
    if (name && /Identifier|TSQualifiedName|MemberExpression/.test(name.type))
      found.push({ ...leftmost(name), from: null, isInput })
    for (const [field, value] of Object.entries(node))
      for (const child of [value].flat())
        if (typeof child?.type === 'string')
          visit(child, field === 'params' && !node.type.startsWith('TSTypeParameter') ? !isInput : isInput)
  }
  visit(statement, false)
  return found.filter(({ name, from }) => from !== null || !typeParameters.has(name))
}

function leftmost(name: Node, member: Node | null = null): Omit<Reference, 'from' | 'isInput'> {
  const left: Node | undefined = name.left ?? name.object
  if (left !== undefined) return leftmost(left, name.right ?? name.property)
  return {
    start: name.start,
    end: name.end,
    name: name.name,
    member: member && { name: member.name, end: member.end },
  }
}
