// The parts of Babel's API that our plugins use. jiti bundles Babel without its types.

export interface Node {
  readonly type: string
  readonly name?: string
  readonly kind?: string
  readonly computed?: boolean
  readonly static?: boolean
  readonly params?: Node[]
  readonly callee?: Node
  readonly expression?: Node
  readonly arguments?: Node[]
  readonly decorators?: Node[] | null
  readonly body?: { body: Node[] }
  readonly source?: { value: string }
  readonly specifiers?: { local: { name: string } }[]
  /** The position in the source. Most generated nodes have no position. */
  readonly loc?: { start: { index: number } } | null
  /** Marks the statements that Babel has moved to the top of a module. */
  readonly _blockHoist?: number
  readonly key?: Node
  right?: Node
  declare?: boolean
  definite?: boolean
  value?: Node | null
}

export interface Path {
  readonly node: Node
  readonly parent: Node
  readonly scope: { getBinding(name: string): { referencePaths: Path[] } | undefined }
  get(key: string): Path
  matchesPattern(pattern: string): boolean
  traverse(visitor: Record<string, (path: Path) => void>): void
}

export interface SourceFile {
  readonly path: Path
  readonly ast: { program: { body: Node[] } }
}

type Template = (code: string) => (parts: Record<string, unknown>) => Node

/** `pre` sees a file before Babel has changed it, and `post` sees the compiled file. */
export type Plugin = (babel: { template: { statement: Template; expression: Template } }) => {
  pre?(file: SourceFile): void
  post?(file: SourceFile): void
}
