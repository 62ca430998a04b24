// Builds the package `vivarium`, which holds all programs and libraries:
// `node tools/release/package.ts FOLDER`.
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs'
import { join, posix, resolve } from 'node:path'
import { addCommonJs } from './commonjs.ts'
import { writeExampleApplications } from './example-applications.ts'
import { writeLicenses } from './licenses.ts'
import { writeEntry, writeModules } from './modules.ts'
import { importName, isLibrary, publishedPackages, readManifest, root } from './published.ts'
import { Types } from './types.ts'

/** Writes the files that package.json names into a folder, which is emptied first. */
export async function buildPackage(into: string, types: Types): Promise<void> {
  const packages = publishedPackages()
  const manifest = readManifest('.')
  rmSync(into, { recursive: true, force: true })
  mkdirSync(into, { recursive: true })
  const included = await writeModules(packages, manifest, into)
  const libraries: string[] = []
  for (const one of packages)
    for (const { name, source } of one.entries) {
      const file = posix.relative('vivarium', importName(one.folder, name))
      const hasTypes = isLibrary(one)
      writeEntry(into, file, source, hasTypes)
      if (!hasTypes) continue
      types.demandResolvable(source, manifest)
      types.copy(source, into)
      libraries.push(file)
    }
  await addCommonJs(into, libraries)
  const page = join(root, 'packages', 'dashboard', 'dist', 'web')
  if (!existsSync(page)) throw new Error(`${page} is missing. Fix: npm run setup`)
  cpSync(page, join(into, 'dashboard', 'dist', 'web'), { recursive: true })
  cpSync(join(root, 'packages', 'cli', 'templates'), join(into, 'cli', 'dist', 'config'), { recursive: true })
  writeExampleApplications(join(into, 'examples'))
  writeLicenses(included, join(into, 'THIRD-PARTY-LICENSES.txt'))
}

if (import.meta.main) {
  using types = new Types(publishedPackages())
  await buildPackage(resolve(process.argv[2]!), types)
}
