// Every test process loads this first. Node resolves each of the thousands of imports in our sources with
// several system calls, which takes a seventh of the tests' CPU time. Relative imports name their file
// exactly, and each of our packages exists once.
import { registerHooks } from 'node:module'

const sources = new URL('../../packages/', import.meta.url).href
const entryPoints = new Map()

registerHooks({
  resolve(specifier, context, next) {
    if (!context.parentURL?.startsWith(sources) || !context.conditions.includes('import'))
      return next(specifier, context)
    if (specifier.startsWith('.') && specifier.endsWith('.ts'))
      return {
        url: new URL(specifier, context.parentURL).href,
        format: 'module-typescript',
        shortCircuit: true,
      }
    if (!specifier.startsWith('@vivarium/')) return next(specifier, context)
    if (!entryPoints.has(specifier)) entryPoints.set(specifier, next(specifier, context))
    return { ...entryPoints.get(specifier), shortCircuit: true }
  },
})
