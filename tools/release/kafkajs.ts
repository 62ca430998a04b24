// Packs the adapter for kafkajs under the name `kafkajs`: `node tools/release/kafkajs.ts FOLDER`.
import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { rolldown } from 'rolldown'
import { writeLicenses } from './licenses.ts'
import { moduleOf } from './modules.ts'
import { nativeDependencies } from './natives.ts'
import { type Manifest, publishedPackages, readManifest, root, scope, withImported } from './published.ts'
import { pack } from './tarball.ts'
import { Types } from './types.ts'

/** Dependents and instrumentations check this version, so it is that of the API and not ours. */
const version = '2.2.4'
const source = join('packages', 'kafkajs', 'src', 'index.ts')
const layout = join(root, 'tools', 'release', 'kafkajs')

/**
 * Writes the package into an empty folder. It is CommonJS, like kafkajs, because instrumentations hook
 * `require`.
 */
export async function buildKafkajs(types: Types, folder: string): Promise<Manifest> {
  const own = readManifest('.') as Manifest & Record<string, unknown>
  const natives = nativeDependencies(withImported('kafkajs', publishedPackages()))
  const bundle = await rolldown({
    cwd: root,
    input: join(layout, 'adapter.ts'),
    platform: 'node',
    transform: { target: 'node22.15' },
    external: Object.keys({ ...natives.dependencies, ...natives.optionalDependencies }),
  })
  const { output } = await bundle.write({
    file: join(folder, 'adapter.js'),
    format: 'cjs',
    exports: 'named',
    comments: { legal: true, annotation: false, jsdoc: false },
  })
  await bundle.close()
  cpSync(join(layout, 'src'), join(folder, 'src'), { recursive: true })
  // One assignment for each name, because Node finds the named exports for `import` by reading the text.
  const assignments = (await exportedNames()).map(
    name => `exports.${name} = ${name === 'Kafka' ? "require('./src/index.js')" : `api.${name}`}\n`,
  )
  writeFileSync(join(folder, 'index.js'), `const { api } = require('./adapter.js')\n${assignments.join('')}`)
  writeLicenses(output[0].moduleIds, join(folder, 'THIRD-PARTY-LICENSES.txt'))
  // Some programs import from `kafkajs/types`.
  types.copy(source, join(folder, 'types'))
  writeFileSync(join(folder, 'types', 'index.d.ts'), `export * from './${moduleOf(source)}.js'\n`)
  const manifest = {
    name: 'kafkajs',
    version,
    description: `The API of kafkajs on the Kafka client of Vivarium ${own.version}. Not made by the authors of kafkajs.`,
    // The name belongs to another project, so this must never be published.
    private: true,
    license: own.license,
    type: 'commonjs',
    main: 'index.js',
    types: 'types/index.d.ts',
    engines: { node: '>=22.15' },
    ...natives,
  }
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest))
  return manifest
}

async function exportedNames(): Promise<string[]> {
  const bundle = await rolldown({
    cwd: root,
    input: source,
    external: id => id.startsWith(scope),
    platform: 'node',
  })
  const { output } = await bundle.generate()
  await bundle.close()
  return output[0].exports
}

/** Returns the path of the tarball. */
export async function packKafkajs(types: Types, into: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-kafkajs-'))
  try {
    const manifest = await buildKafkajs(types, folder)
    const tarball = join(into, `vivarium-as-kafkajs-${readManifest('.').version}.tgz`)
    renameSync(pack(folder, manifest, join('packages', 'kafkajs', 'README.md'), into), tarball)
    return tarball
  } finally {
    rmSync(folder, { recursive: true })
  }
}

if (import.meta.main) {
  const into = resolve(process.argv[2] ?? '.')
  mkdirSync(into, { recursive: true })
  using types = new Types(withImported('kafkajs', publishedPackages()))
  console.log(await packKafkajs(types, into))
}
