import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, posix, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = fileURLToPath(new URL('../..', import.meta.url))
export const scope = '@vivarium/'

export interface Manifest {
  name: string
  version: string
  description?: string
  private?: boolean
  bin?: Record<string, string>
  files?: string[]
  /** A workspace exports its sources by their paths. Only a built package has conditions. */
  exports?: Record<string, string | object>
  dependencies?: Record<string, string>
  optionalDependencies?: Record<string, string>
  peerDependencies?: Record<string, string>
  peerDependenciesMeta?: Record<string, object>
}

/** A module that programs can import, or run. */
export interface Entry {
  /** Name below the package: `.` or `./recipes`. */
  readonly name: string
  /** Path of its source from the root of the clone. */
  readonly source: string
}

/** A package of this clone that others can install. */
export interface Published {
  /** Name of its folder in `packages/`. */
  readonly folder: string
  readonly manifest: Manifest
  readonly entries: readonly Entry[]
}

export function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))
}

/** The packages that are not private, sorted so that each comes after those it imports. */
export function publishedPackages(): Published[] {
  const manifests = new Map(
    readdirSync(join(root, 'packages'))
      .sort()
      .filter(folder => existsSync(join(root, 'packages', folder, 'package.json')))
      .map(folder => [folder, readManifest(join('packages', folder))] as const)
      .filter(([, manifest]) => manifest.private !== true),
  )
  const ordered = new Set<string>()
  const visit = (folder: string) => {
    for (const name of Object.keys(manifests.get(folder)?.dependencies ?? {}))
      if (name.startsWith(scope)) visit(name.slice(scope.length))
    ordered.add(folder)
  }
  for (const folder of manifests.keys()) visit(folder)
  return [...ordered].map(folder => {
    const manifest = manifests.get(folder)!
    return { folder, manifest, entries: entriesOf(folder, manifest) }
  })
}

function entriesOf(folder: string, { exports = {} }: Manifest): Entry[] {
  return Object.entries(exports)
    .map(([name, target]) => ({ name, source: posix.join('packages', folder, String(target)) }))
    .filter(({ source }) => source.endsWith('.ts'))
}

/** The package with the packages of this clone that it imports, directly or not. */
export function withImported(folder: string, all: readonly Published[]): Published[] {
  const found = new Set<Published>()
  const visit = (name: string) => {
    const one = all.find(each => each.folder === name)!
    if (found.has(one)) return
    found.add(one)
    for (const other of Object.keys(one.manifest.dependencies ?? {}))
      if (other.startsWith(scope)) visit(other.slice(scope.length))
  }
  visit(folder)
  return all.filter(one => found.has(one))
}

/**
 * The name under which programs import an entry of a package: `vivarium/kafka/avro` for `./avro` of
 * `kafka-client`.
 */
export function importName(folder: string, entry: string): string {
  return posix.join('vivarium', folder.replace(/-client$/, ''), entry)
}

/** Whether users import a package. The other packages are parts of servers. */
export function isLibrary({ folder }: Published): boolean {
  return ['kafka-client', 'zookeeper-client', 'streams', 'testing', 'kafkajs'].includes(folder)
}

/** Lists the public entry points of the libraries, each with the name under which programs import it. */
export function libraryEntries(): { name: string; library: Published; entry: Entry }[] {
  return publishedPackages()
    .filter(isLibrary)
    .flatMap(library =>
      library.entries
        .filter(({ name }) => !name.startsWith('./internal'))
        .map(entry => ({ name: importName(library.folder, entry.name), library, entry })),
    )
}

/** Files that a program runs in other threads. They are named after that. */
export function threadFiles({ folder }: Published): string[] {
  return globSync(`packages/${folder}/src/**/*worker.ts`, { cwd: root })
}

/** The name of the npm package that an import means: `hono` for `hono/validator`. */
export function packageOf(specifier: string): string {
  return specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/')
}

/** Finds the folder of an installed package, seen from the package that needs it. */
export function installed(name: string, from: string): string {
  for (let folder = resolve(root, from); ; folder = dirname(folder)) {
    const candidate = join(folder, 'node_modules', name)
    if (existsSync(join(candidate, 'package.json'))) return candidate
    if (folder === dirname(folder))
      throw new Error(`${from} needs the package ${name}, which is not installed. Fix: npm install`)
  }
}
