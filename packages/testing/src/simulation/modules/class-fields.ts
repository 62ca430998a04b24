import type { Node, Plugin } from './babel.ts'

/**
 * A Babel plugin that initializes the fields of a class after its parameter properties, as TypeScript does
 * for the targets before ES2022. Services with dependency injection rely on that order:
 *
 *     class Billing {
 *       private readonly producer = this.kafka.producer()
 *       constructor(private readonly kafka: Kafka) {}
 *     }
 *
 * The plugin moves the initializers into the constructor. Babel later inserts the assignments of the
 * parameter properties ahead of these initializers.
 */
export const fieldsAfterParameters: Plugin = ({ template }) => {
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
    // If no initializer uses `this`, the order does not matter, so leave the class unchanged.
    if (!fields.some(({ value }) => JSON.stringify(value).includes('"ThisExpression"'))) return
    const statements = body!.body
    const afterSuper = statements.findIndex(({ expression }) => expression?.callee?.type === 'Super') + 1
    statements.splice(afterSuper, 0, ...fields.map(({ key, value }) => assign({ KEY: key, VALUE: value })))
    for (const field of fields) field.value = null
  }
  return { pre: ({ path }) => path.traverse({ Class: moveInitializers }) }
}

/**
 * Removes the fields that only declare a type. Such a field would hide an accessor that a decorator has
 * defined, or erase a value that the base class has assigned. With `assignsFields`, every field without an
 * initializer is removed. Each field with an initializer then becomes an assignment instead of a definition,
 * so that initializing the field calls any setter.
 */
export function classFields(assignsFields: boolean): Plugin {
  return ({ template }) => {
    const typeOnly = new Set<Node>()
    const noteField = ({ node }: { node: Node }) => {
      if (node.declare || (assignsFields && !node.value)) typeOnly.add(node)
      // Remove `declare` and `!` from a decorated field. Babel gives each decorated field an initializer, and
      // would then reject these modifiers.
      if (node.decorators?.length) {
        node.declare = false
        node.definite = false
      }
    }
    // `name = value` becomes `#_field0 = this.name = value`. The initializers thus keep their order and their
    // line numbers.
    const toAssignment = (member: Node, index: number): Node => {
      const { type, key, value, computed } = member
      if (type !== 'ClassProperty' || member.static || computed || key!.type !== 'Identifier' || !value)
        return member
      const privateName = { type: 'PrivateName', id: { type: 'Identifier', name: `_field${index}` } }
      const assignment = template.expression('this.KEY = VALUE')({ KEY: key, VALUE: value })
      return { ...member, type: 'ClassPrivateProperty', key: privateName, value: assignment }
    }
    const rewriteFields = ({ node }: { node: Node }) => {
      const members = node.body!.body.filter(member => !typeOnly.has(member))
      node.body!.body = assignsFields ? members.map(toAssignment) : members
    }
    return {
      pre: ({ path }) => path.traverse({ ClassProperty: noteField }),
      post: ({ path }) => path.traverse({ Class: rewriteFields }),
    }
  }
}
