import type { Node, Path, Plugin } from './babel.ts'

/**
 * Marks an import that is used only for types, as in `types-of:./order`. The module may be only a .d.ts file,
 * so the loader treats it as empty if it cannot be found.
 */
export const typeImportPrefix = 'types-of:'

/** The priority with which Babel hoists imports and exports. */
const hoistedImport = 3

const isImport = ({ type }: Node) => type === 'ImportDeclaration'
const positionOf = ({ loc }: Node) => loc?.start.index ?? -1

function referencesTo({ specifiers = [] }: Node, program: Path): Path[] {
  return specifiers.flatMap(({ local }) => program.scope.getBinding(local.name)?.referencePaths ?? [])
}

/**
 * Marks the imports whose names are used only as types. Babel does not always remove such an import: it keeps
 * the import if a decorator's metadata mentions the type, because Babel cannot tell an interface from a
 * class.
 */
export const markTypeImports: Plugin = () => ({
  pre({ ast, path }) {
    const isType = ({ parent }: Path) =>
      /^TS(TypeReference|QualifiedName|ExpressionWithTypeArguments)$/.test(parent.type)
    for (const declaration of ast.program.body.filter(isImport)) {
      // Babel does not list the references in type annotations, so a type may have no references at all.
      if (declaration.specifiers!.length > 0 && referencesTo(declaration, path).every(isType))
        declaration.source!.value = typeImportPrefix + declaration.source!.value
    }
  },
})

/**
 * Undoes Babel's hoisting of imports, so that each import runs at its position in the source. Services rely
 * on that order to load their configuration first:
 *
 *     dotenv.config()
 *     import { pool } from './database'
 */
export const importsInSourceOrder: Plugin = () => {
  const markers = new Map<number, Node>()
  return {
    pre({ ast: { program }, path }) {
      // Babel removes each import declaration, so add an empty statement that marks the import's position.
      program.body = program.body.flatMap(statement => {
        // An export from another module is an import, too.
        if (!statement.source) return [statement]
        const position = positionOf(statement)
        // Leave the import hoisted if the module uses an imported name above the import statement.
        if (
          isImport(statement) &&
          referencesTo(statement, path).some(({ node }) => positionOf(node) < position)
        )
          return [statement]
        markers.set(position, { type: 'EmptyStatement' })
        return [markers.get(position)!, statement]
      })
    },
    post({ ast: { program } }) {
      const compiledImports = new Map<Node, Node[]>([...markers.values()].map(marker => [marker, []]))
      const others: Node[] = []
      let destination = others
      for (const statement of program.body) {
        // Babel may compile one import into several hoisted statements, of which only the first has a source
        // position. The statements without a position therefore keep the previous `destination`.
        if (statement._blockHoist !== hoistedImport) destination = others
        else if (statement.loc)
          destination = compiledImports.get(markers.get(positionOf(statement))!) ?? others
        destination.push(statement)
      }
      program.body = others.flatMap(statement => compiledImports.get(statement) ?? [statement])
    },
  }
}
