import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { rolldown } from 'rolldown'

/**
 * Writes a CommonJS twin (`.cjs`, `.d.cts`) beside the modules of these entries, for Jest and for
 * TypeScript's `node16`, which cannot require an ES module. `entries` are paths in `folder`, without an
 * extension. Threads keep running the ES modules.
 */
export async function addCommonJs(folder: string, entries: readonly string[]): Promise<void> {
  if (entries.length === 0) return
  const bundle = await rolldown({
    cwd: folder,
    input: entries.map(entry => join(folder, `${entry}.js`)),
    platform: 'node',
    transform: { target: 'node22.15' },
    external: (id, importer, isResolved) => importer !== undefined && !isResolved && !id.startsWith('.'),
  })
  await bundle.write({
    dir: folder,
    format: 'cjs',
    exports: 'named',
    preserveModules: true,
    preserveModulesRoot: folder,
    entryFileNames: '[name].cjs',
    // Jest supports `import()` only with an experimental flag.
    dynamicImportInCjs: false,
    comments: { legal: true, annotation: false, jsdoc: false },
  })
  await bundle.close()
  for (const path of globSync('**/*.d.ts', { cwd: folder }).map(name => join(folder, name)))
    writeFileSync(
      path.replace(/ts$/, 'cts'),
      readFileSync(path, 'utf8').replace(/(['"]\.[^'"]*)\.[jt]s(?=['"])/g, '$1.cjs'),
    )
}

/**
 * The `exports` of an entry that has a CommonJS twin. Node and bundlers take the ES module for `require`,
 * too, so that a program never has two copies of a class.
 */
export function dualExport(file: string): object {
  return {
    types: { require: `${file}.d.cts`, default: `${file}.d.ts` },
    'module-sync': `${file}.js`,
    module: `${file}.js`,
    require: `${file}.cjs`,
    default: `${file}.js`,
  }
}

/** The fields of a manifest for entries given as name (`.`, `./avro`) and file without its extension. */
export function dualManifest(entries: readonly (readonly [name: string, file: string])[]) {
  const types = entries.map(([name, file]) => [name.slice(2) || '.', [`${file}.d.ts`]])
  return {
    exports: Object.fromEntries(entries.map(([name, file]) => [name, dualExport(file)])),
    // With `"module": "commonjs"`, TypeScript 5 ignores `exports`.
    typesVersions: { '*': Object.fromEntries(types) },
  }
}
