import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { installed, type Manifest, type Published, scope } from './published.ts'

/** Packages without binaries that load their own files by path while they run. */
const selfLoading = ['jiti']

/**
 * The dependencies of packages that cannot be bundled, mostly because they have binaries for each platform.
 */
export function nativeDependencies(packages: readonly Published[]): {
  dependencies: Record<string, string>
  optionalDependencies: Record<string, string>
} {
  const select = (kind: 'dependencies' | 'optionalDependencies') =>
    Object.fromEntries(
      packages
        .flatMap(({ folder, manifest }) =>
          Object.entries(manifest[kind] ?? {}).filter(
            ([name]) => selfLoading.includes(name) || isNative(name, folder),
          ),
        )
        .sort(([a], [b]) => (a < b ? -1 : 1)),
    )
  return { dependencies: select('dependencies'), optionalDependencies: select('optionalDependencies') }
}

/** Packages with native parts have one optional package for each platform. */
function isNative(name: string, folder: string): boolean {
  if (name.startsWith(scope)) return false
  const path = join(installed(name, join('packages', folder)), 'package.json')
  const { optionalDependencies = {} } = JSON.parse(readFileSync(path, 'utf8')) as Manifest
  return Object.keys(optionalDependencies).some(one => one.includes('linux-x64'))
}
