// Packs the adapter for kafkajs under the name `kafkajs`: `node tools/release/kafkajs.ts FOLDER`.
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { rolldown } from 'rolldown'
import { writeLicenses } from './licenses.ts'
import { moduleOf } from './modules.ts'
import { nativeDependencies } from './natives.ts'
import { type Manifest, publishedPackages, readManifest, root, withImported } from './published.ts'
import { pack } from './tarball.ts'
import { Types } from './types.ts'

/** Dependents and instrumentations check this version, so it is that of the API and not ours. */
const version = '2.2.4'
const source = join('packages', 'kafkajs', 'src', 'index.ts')

/** Writes the package into an empty folder. It is CommonJS, like kafkajs, because instrumentations hook `require`. */
export async function buildKafkajs(types: Types, folder: string): Promise<Manifest> {
  const own = readManifest('.') as Manifest & Record<string, unknown>
  const natives = nativeDependencies(withImported('kafkajs', publishedPackages()))
  const bundle = await rolldown({
    cwd: root,
    input: source,
    platform: 'node',
    transform: { target: 'node22.15' },
    resolve: { conditionNames: ['source'] },
    external: Object.keys({ ...natives.dependencies, ...natives.optionalDependencies }),
  })
  const { output } = await bundle.write({
    file: join(folder, 'index.js'),
    format: 'cjs',
    exports: 'named',
    // Without this mark, a default import gives the whole module, as with kafkajs.
    esModule: false,
    comments: { legal: true, annotation: false, jsdoc: false },
  })
  await bundle.close()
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
    ...{ license: own.license, type: 'commonjs', main: 'index.js', types: 'types/index.d.ts' },
    engines: { node: '>=22.15' },
    ...natives,
  }
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest))
  return manifest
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
