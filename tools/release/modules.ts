import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type Plugin, rolldown } from 'rolldown'
import { mergedModules } from './merged-modules.ts'
import { type Manifest, type Published, packageOf, root, scope, threadFiles } from './published.ts'

/**
 * Writes the packages' modules as JavaScript, each to `<package>/dist/` in the layout of its sources, because
 * modules find threads and other files beside themselves. JavaScript from npm is included; packages in
 * `outside` are not. Returns the files of included packages.
 */
export async function writeModules(
  packages: readonly Published[],
  outside: Manifest,
  into: string,
): Promise<string[]> {
  const programs = Object.values(outside.bin ?? {}).map(sourceOf)
  const bundle = await rolldown({
    cwd: root,
    input: [
      ...packages.flatMap(one => [...one.entries.map(({ source }) => source), ...threadFiles(one)]),
      ...programs,
    ],
    platform: 'node',
    transform: { target: 'node22.15' },
    external: (id, importer) => isOutside(id, importer, packages, outside),
    plugins: [
      await mergedModules(packages),
      lazyCommonJs,
      {
        name: 'own name',
        // A package finds its own programs by its own name.
        transform: {
          filter: { code: 'import.meta.resolve' },
          handler: code =>
            code.replace(/(import\.meta\.resolve\(['"`])@vivarium\//g, (_, begin) => `${begin}vivarium/`),
        },
        // A user's CommonJS bundle has no `import.meta.url`.
        renderChunk: code =>
          code.replace('createRequire(import.meta.url)', 'createRequire(import.meta.url ?? __filename)'),
      },
    ],
  })
  const { output } = await bundle.write({
    dir: into,
    format: 'esm',
    preserveModules: true,
    preserveModulesRoot: 'packages',
    entryFileNames: ({ name }) => `${outputPathOf(name)}.js`,
    comments: { legal: true, annotation: false, jsdoc: false },
  })
  await bundle.close()
  return output.flatMap(file => (file.type === 'chunk' ? file.moduleIds : []))
}

/**
 * The default export of a CommonJS module runs that module as soon as it is loaded, but modules that require each other
 * must wait until all are there. So only a module that an ES module imports keeps its default export.
 */
const lazyCommonJs: Plugin = {
  name: 'lazy CommonJS',
  renderChunk(code, { facadeModuleId }) {
    const module = facadeModuleId === null ? null : this.getModuleInfo(facadeModuleId)
    if (module === null || module.dynamicImporters.length > 0) return null
    if (module.importers.some(id => this.getModuleInfo(id)?.inputFormat === 'es')) return null
    return code.replace(/^export default require_\w+\(\);$/m, '')
  },
}

/** Programs bring the packages with native parts, and those that they name as peers. */
function isOutside(
  id: string,
  importer: string | undefined,
  packages: readonly Published[],
  { dependencies = {}, optionalDependencies = {} }: Manifest,
): boolean {
  if (/^([./]|node:)/.test(id) || id.startsWith(scope)) return false
  const name = packageOf(id)
  if (name in dependencies || name in optionalDependencies) return true
  const owner = packages.find(({ folder }) => importer?.startsWith(join(root, 'packages', folder, 'src')))
  return name in (owner?.manifest.peerDependencies ?? {})
}

/** The place of a module. npm leaves out every folder named `node_modules`. */
function outputPathOf(name: string): string {
  return name
    .replaceAll('\\', '/')
    .replace(/^(?:packages\/)?([^/]+)\/src\//, '$1/dist/')
    .replaceAll('node_modules', 'vendor')
}

/** `lib/cli/dist/bin.js` is compiled from `packages/cli/src/bin.ts`. */
function sourceOf(compiled: string): string {
  return compiled.replace(/^lib\/([^/]+)\/dist\/(.*)\.js$/, 'packages/$1/src/$2.ts')
}

/** The place of a module that was compiled from a source of this clone, without its extension. */
export function moduleOf(source: string): string {
  return outputPathOf(source.replace(/\.ts$/, ''))
}

/** Writes a module that passes on the exports of another one. */
export function writeEntry(into: string, name: string, source: string, hasTypes: boolean): void {
  const path = join(into, name)
  mkdirSync(dirname(path), { recursive: true })
  const up = '../'.repeat(name.split('/').length - 1) || './'
  const text = `export * from '${up}${moduleOf(source)}.js'\n`
  // Modules run in the order of their imports, so people with an old Node read first what they need.
  writeFileSync(`${path}.js`, `import '${up}platform/dist/node-version.js'\n${text}`)
  if (hasTypes) writeFileSync(`${path}.d.ts`, text)
}
