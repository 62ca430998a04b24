// `npm run build`: compiles every published package to JavaScript with type declarations, and packs each into
// a tarball in `dist/`. `npm install /path/to/vivarium/dist/*.tgz` then works in any project.
import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { addCommonJs, dualManifest } from './release/commonjs.ts'
import { type Manifest, type Published, publishedPackages, root } from './release/published.ts'
import { pack } from './release/tarball.ts'

/**
 * Compiles one package against the type declarations of the packages it imports, as a user's compiler will.
 */
function compile(folder: string): void {
  const source = join(root, 'packages', folder, 'src')
  const output = join(root, 'packages', folder, 'dist')
  // Keeps `dist/web`, the dashboard's web page, which `npm run setup` builds.
  for (const name of globSync('*', { cwd: output }).filter(one => one !== 'web'))
    rmSync(join(output, name), { recursive: true })
  const configuration = {
    extends: join(root, 'tsconfig.json'),
    compilerOptions: {
      noEmit: false,
      allowImportingTsExtensions: false,
      customConditions: [],
      declaration: true,
      declarationMap: true,
      rootDir: source,
      outDir: output,
    },
    include: [join(source, '**/*.ts')],
    exclude: [join(source, 'web')],
  }
  const cache = join(root, 'node_modules', '.cache', 'build')
  mkdirSync(cache, { recursive: true })
  const project = join(cache, `${folder}.json`)
  writeFileSync(project, JSON.stringify(configuration))
  run(process.execPath, [join(root, 'node_modules', 'typescript', 'bin', 'tsc'), '-p', project])
  if (folder === 'cli') cpSync(join(root, 'config'), join(output, 'config'), { recursive: true })
}

/**
 * Packs a copy of a compiled package, with CommonJS twins of its libraries. Returns the path of the tarball.
 */
async function packCopy({ folder, manifest, entries }: Published, into: string): Promise<string> {
  const copy = mkdtempSync(join(tmpdir(), 'vivarium-build-'))
  try {
    for (const name of manifest.files!)
      cpSync(join(root, 'packages', folder, name), join(copy, name), { recursive: true })
    const libraries = entries
      .filter(({ hasTypes }) => hasTypes)
      .map(({ name, source }) => [name, source.replace(/^.*?\bsrc.(.*)\.ts$/, './dist/$1')] as const)
    await addCommonJs(
      copy,
      libraries.map(([, file]) => file),
    )
    const { exports, typesVersions } = dualManifest(libraries)
    // Bundlers must keep every module: `platform`, for one, checks the version of Node when it is loaded.
    const added = { exports: { ...manifest.exports, ...exports }, typesVersions, sideEffects: true }
    const packed = { ...manifest, ...added } as Manifest
    return pack(copy, packed, join('packages', folder, 'README.md'), into)
  } finally {
    rmSync(copy, { recursive: true })
  }
}

/** Compiles and packs every published package. Returns the paths of the tarballs in `into`. */
export async function build(into: string): Promise<string[]> {
  const packages = publishedPackages()
  for (const { folder } of packages) compile(folder)
  rmSync(into, { recursive: true, force: true })
  mkdirSync(into, { recursive: true })
  return Promise.all(packages.map(one => packCopy(one, into)))
}

function run(command: string, args: readonly string[]): void {
  try {
    execFileSync(command, args, { cwd: root, encoding: 'utf8', stdio: 'pipe' })
  } catch (error) {
    const { stdout, stderr } = error as { stdout: string; stderr: string }
    throw new Error(`${command} ${args.slice(0, 3).join(' ')} failed:\n${stdout}${stderr}`)
  }
}

if (import.meta.main) {
  const tarballs = await build(join(root, 'dist'))
  console.log(`${tarballs.length} packages are in dist/. In your project: npm install ${root}dist/*.tgz`)
}
