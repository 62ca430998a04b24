import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { addCommonJs, dualManifest } from './commonjs.ts'
import { writeLicenses } from './licenses.ts'
import { writeEntry, writeModules } from './modules.ts'
import { nativeDependencies } from './natives.ts'
import { type Manifest, type Published, publishedPackages, readManifest, withImported } from './published.ts'
import { pack } from './tarball.ts'
import type { Types } from './types.ts'

/**
 * Packs each client alone, under its own name, for programs that need nothing else. Returns the paths of the
 * tarballs.
 */
export async function packClients(work: string, types: Types, into: string): Promise<string[]> {
  const packages = publishedPackages()
  const tarballs: string[] = []
  for (const client of packages.filter(({ folder }) => folder.endsWith('-client'))) {
    const clientDir = join(work, client.folder)
    rmSync(clientDir, { recursive: true, force: true })
    const files = join(clientDir, 'lib')
    mkdirSync(files, { recursive: true })
    const parts = withImported(client.folder, packages)
    const manifest = manifestOf(client, parts)
    const included = await writeModules(parts, manifest, files)
    for (const { name, source } of client.entries) {
      types.demandResolvable(source, manifest)
      writeEntry(files, fileOf(name), source, true)
      types.copy(source, files)
    }
    await addCommonJs(
      files,
      client.entries.map(({ name }) => fileOf(name)),
    )
    writeLicenses(included, join(files, 'THIRD-PARTY-LICENSES.txt'))
    tarballs.push(pack(clientDir, manifest, join('packages', client.folder, 'README.md'), into))
  }
  return tarballs
}

function manifestOf({ manifest, entries }: Published, parts: readonly Published[]): Manifest {
  const { name, version, description, peerDependencies, peerDependenciesMeta } = manifest
  const { license, type, engines } = readManifest('.') as Manifest & Record<string, unknown>
  return {
    name,
    version,
    description,
    license,
    type,
    engines,
    files: ['lib'],
    // Bundlers must keep every module: `platform`, for one, checks the version of Node when it is loaded.
    sideEffects: true,
    ...dualManifest(entries.map(entry => [entry.name, `./lib/${fileOf(entry.name)}`])),
    ...nativeDependencies(parts),
    ...(peerDependencies && { peerDependencies, peerDependenciesMeta }),
  } as Manifest
}

function fileOf(entry: string): string {
  return entry === '.' ? 'index' : entry.slice(2)
}
