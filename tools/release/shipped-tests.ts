// Runs the project's own tests against the installed package `vivarium`, because users run that and not the sources:
// `node tools/release/shipped-tests.ts [FILE_OR_FOLDER...]`.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative, resolve } from 'node:path'
import { testFilesIn, tierOf } from '../tests/tiers.ts'
import { moduleOf } from './modules.ts'
import { buildPackage } from './package.ts'
import { createProject } from './projects.ts'
import { publishedPackages, root } from './published.ts'
import { pack, releasedManifest } from './tarball.ts'
import { Types } from './types.ts'

const relativeImport = /^(?:import|export) (?!type )(?:\{([^}]*)\} from |[^'\n]*)'(\.[^']*\.ts)'/gm

/** Runs test files with the modules in a package's folder `lib`. Returns the exit code. */
export function runAsShipped(lib: string, files: readonly string[]): number {
  const hook = `${import.meta.resolve('./as-shipped.mjs')}?${new URLSearchParams({ lib })}`
  const args = [join('tools', 'test.ts'), `--import=${hook}`, ...files]
  // With this variable, Node would take the run for a part of the calling test.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined }
  return spawnSync(process.execPath, args, { cwd: root, env, stdio: ['ignore', 2, 2] }).status ?? 1
}

/**
 * Whether the package has everything that a test and its helpers import from our sources. The build merges the
 * clients' modules, and drops exports that only tests use. A test that needs those would mix both versions.
 */
export function canRunAsShipped(lib: string, file: string, seen = new Set<string>()): boolean {
  if (seen.has(file)) return true
  seen.add(file)
  return readFileSync(resolve(root, file), 'utf8')
    .matchAll(relativeImport)
    .every(([, names = '', specifier]) => {
      const path = relative(root, resolve(root, dirname(file), specifier!))
      const isShipped = publishedSources.some(folder => path.startsWith(folder))
      return isShipped
        ? hasExports(join(lib, `${moduleOf(path)}.js`), names)
        : canRunAsShipped(lib, path, seen)
    })
}

/** The folders whose modules `as-shipped.mjs` replaces. */
const publishedSources = publishedPackages()
  .filter(({ folder }) => folder !== 'simulator')
  .map(({ folder }) => join('packages', folder, 'src'))

/** `names` is the text between the braces of an import. */
function hasExports(module: string, names: string): boolean {
  if (!existsSync(module)) return false
  const exported = /^export \{(.*)\}/m.exec(readFileSync(module, 'utf8'))?.[1]?.split(/[\s,]+/) ?? []
  return names
    .split(',')
    .map(name => name.trim().split(' ')[0]!)
    .every(name => name === '' || name === 'type' || exported.includes(name))
}

async function main(paths: readonly string[]): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'as-shipped-'))
  try {
    const [built, project] = [join(folder, 'package'), join(folder, 'project')]
    using types = new Types(publishedPackages())
    await buildPackage(join(built, 'lib'), types)
    const manifest = releasedManifest()
    const tarball = pack(built, manifest, 'README.md', folder)
    createProject(project, { vivarium: `file:${tarball}`, ...manifest.peerDependencies })
    const lib = join(project, 'node_modules', 'vivarium', 'lib')
    const files = paths.flatMap(path =>
      statSync(path).isDirectory()
        ? testFilesIn(path).filter(file => tierOf(file) === 'integration')
        : [path],
    )
    const chosen = files.filter(file => canRunAsShipped(lib, file))
    console.error(
      `${files.length - chosen.length} of ${files.length} test files need the sources, and are left out.`,
    )
    return chosen.length === 0 ? 1 : runAsShipped(lib, chosen)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

if (import.meta.main)
  process.exitCode = await main(process.argv.length > 2 ? process.argv.slice(2) : ['packages'])
