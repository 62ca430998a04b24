import type { Plugin } from './babel.ts'

/**
 * Code to append to a compiled module. The first two functions replace Babel's helpers, so that decorators
 * behave as they do with TypeScript's `experimentalDecorators`. Babel's own helpers have two problems. They
 * pass a descriptor to a field's decorator, and NestJS mistakes that descriptor for a parameter index. They
 * also throw when the decorated field is initialized.
 */
export const decoratorHelpers = `
function _applyDecoratedDescriptor(target, key, decorators, descriptor) {
  const given = 'initializer' in descriptor ? undefined : descriptor
  const result = decorators.reduceRight((last, decorate) => decorate(target, key, last) || last, given)
  if (result !== undefined) Object.defineProperty(target, key, result)
  return descriptor
}
function _initializerWarningHelper(field, self) {
  return field.initializer?.call(self)
}
function _designType(type) {
  if (Array.isArray(type)) return type.map(_designType)
  if (typeof type !== 'object' || type === null) return type
  const kinds = new Set(Object.values(type).map(value => typeof value))
  if (kinds.has('number')) return Number
  return kinds.size === 1 && kinds.has('string') ? String : Object
}`

/**
 * Corrects the decorators that jiti generates to record types. These decorators have the form
 * `Reflect.metadata?.(key, type) || (t => t)`. There are two corrections:
 * - An enum is recorded as String or Number, as ORMs and validators expect.
 * - The fallback `t => t`, which runs in programs without reflect-metadata, is changed to return nothing. Its
 *   result would otherwise replace the descriptor of the decorated member.
 */
export const typeMetadata: Plugin = ({ template }) => ({
  post({ path }) {
    path.traverse({
      OptionalCallExpression(call) {
        if (call.node.loc || !call.get('callee').matchesPattern('Reflect.metadata')) return
        call.parent.right = template.expression('() => {}')({})
        const args = call.node.arguments!
        args[1] = template.expression('_designType(TYPE)')({ TYPE: args[1] })
      },
    })
  },
})

/**
 * A Babel plugin that rejects all decorators, for projects without `experimentalDecorators`. Such projects
 * use standard decorators, which jiti would call with the wrong arguments.
 */
export const refuseDecorators: Plugin = () => ({
  pre({ path }) {
    path.traverse({
      Decorator() {
        throw new SyntaxError('Decorators are supported only with experimentalDecorators in tsconfig.json')
      },
    })
  },
})
