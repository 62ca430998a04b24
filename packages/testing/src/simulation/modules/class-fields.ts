/** The parts of Babel's syntax tree that the plugin reads. */
interface Node {
  readonly type: string
  readonly kind?: string
  readonly computed?: boolean
  readonly static?: boolean
  readonly key?: Node
  readonly params?: Node[]
  readonly expression?: { callee?: Node }
  readonly body?: { body: Node[] }
  value?: Node | null
}

interface Babel {
  readonly template: { statement(code: string): (parts: Record<string, unknown>) => Node }
}

type Program = { traverse(visitor: { Class(path: { node: Node }): void }): void }

/**
 * A Babel plugin that initializes the fields of a class after its parameter properties, as TypeScript does for the
 * targets before ES2022. Services with dependency injection rely on that order:
 *
 *     class Billing {
 *       private readonly producer = this.kafka.producer()
 *       constructor(private readonly kafka: Kafka) {}
 *     }
 *
 * The plugin moves the initializers into the constructor. Babel later assigns the parameter properties before them.
 */
export function fieldsAfterParameters({ template }: Babel) {
  const assign = template.statement('this.KEY = VALUE')
  const moveInitializers = ({ node }: { node: Node }) => {
    const members = node.body!.body
    const { params = [], body } = members.find(member => member.kind === 'constructor' && member.body) ?? {}
    if (!params.some(({ type }) => type === 'TSParameterProperty')) return
    const fields = members.filter(
      member =>
        member.type === 'ClassProperty' &&
        member.key!.type === 'Identifier' &&
        !member.computed &&
        !member.static &&
        member.value,
    )
    // A class that works in either order is left alone.
    if (!fields.some(({ value }) => JSON.stringify(value).includes('"ThisExpression"'))) return
    const statements = body!.body
    const afterSuper = statements.findIndex(({ expression }) => expression?.callee?.type === 'Super') + 1
    statements.splice(afterSuper, 0, ...fields.map(({ key, value }) => assign({ KEY: key, VALUE: value })))
    for (const field of fields) field.value = null
  }
  // `pre` runs before any other plugin has changed the classes.
  return { visitor: {}, pre: ({ path }: { path: Program }) => path.traverse({ Class: moveInitializers }) }
}

/**
 * Code to append to a compiled module, where it replaces two helpers of Babel so that decorators behave as with
 * TypeScript's `experimentalDecorators`. Babel's own helpers pass a descriptor to the decorator of a field, which
 * NestJS takes for the index of a parameter, and throw when that field is initialized.
 */
export const decoratorHelpers = `
function _applyDecoratedDescriptor(target, key, decorators, descriptor) {
  const given = 'initializer' in descriptor ? undefined : descriptor
  const result = decorators.reduceRight((last, decorate) => decorate(target, key, last) || last, given)
  if (given !== undefined) Object.defineProperty(target, key, result)
  return descriptor
}
function _initializerWarningHelper(field, self) {
  return field.initializer?.call(self)
}`
