/**
 * Makes a TypeScript file behave as it does after `tsc` has compiled it.
 *
 * jiti compiles with Babel, which follows the JavaScript standard and ignores tsconfig.json. TypeScript
 * departs from the standard under common settings, and services rely on the differences. Without these
 * plugins, a correct service would fail only in the simulation.
 *
 *     setting                           behaviour of tsc                                   file
 *     CommonJS output                   an import runs after the statements before it      imports.ts
 *     no useDefineForClassFields        a field is an assignment in the constructor        class-fields.ts
 *     experimentalDecorators            the decorator of a field gets no descriptor        decorators.ts
 *     emitDecoratorMetadata             a module of types is not loaded for the metadata   imports.ts
 */
import { dirname } from 'node:path'
import { getTsconfig } from 'get-tsconfig'
import type { Plugin } from './babel.ts'
import { classFields, fieldsAfterParameters } from './class-fields.ts'
import { refuseDecorators, typeMetadata } from './decorators.ts'
import { importsInSourceOrder, markTypeImports } from './imports.ts'

export interface TypeScriptSettings {
  readonly emitsCommonJs: boolean
  readonly assignsFields: boolean
  readonly hasStandardDecorators: boolean
}

const tsconfigCache = new Map()

/** Reads the tsconfig.json that is nearest to a file. */
export function settingsOf(path: string, isNativeEsm: boolean): TypeScriptSettings {
  const options = getTsconfig(dirname(path), 'tsconfig.json', tsconfigCache)?.config.compilerOptions
  const hasOldTarget = /^es([356]|201\d|202[01])$/i.test(options?.target ?? '')
  return {
    emitsCommonJs: !isNativeEsm && /^(commonjs|node)/i.test(options?.module ?? 'commonjs'),
    assignsFields: !(options?.useDefineForClassFields ?? !hasOldTarget),
    hasStandardDecorators: options !== undefined && !options.experimentalDecorators,
  }
}

export function pluginsFor(settings: TypeScriptSettings): Plugin[] {
  const plugins = [fieldsAfterParameters, classFields(settings.assignsFields), markTypeImports, typeMetadata]
  if (settings.emitsCommonJs) plugins.push(importsInSourceOrder)
  if (settings.hasStandardDecorators) plugins.push(refuseDecorators)
  return plugins
}
