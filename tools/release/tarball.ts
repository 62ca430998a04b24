import { execFileSync } from 'node:child_process'
import { copyFileSync, cpSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Manifest, readManifest, root } from './published.ts'

/** The manifest of the package `vivarium`, without the parts that only a clone needs. */
export function releasedManifest(): Manifest {
  const {
    private: _,
    workspaces,
    scripts,
    devDependencies,
    ...manifest
  } = readManifest('.') as Manifest & Record<'workspaces' | 'scripts' | 'devDependencies', unknown>
  return manifest
}

/**
 * Lists the files and folders of a manifest that are shipped as they are. They keep their paths, so that the links between
 * them also work in a package that npm has packed from a clone.
 */
export function documentsOf({ files = [] }: Manifest): string[] {
  const patterns = files.filter(pattern => pattern !== 'lib')
  return globSync(patterns, { cwd: root })
}

/**
 * Packs a folder whose files are complete except for the manifest and the documents. Returns the path of the
 * tarball.
 */
export function pack(folder: string, manifest: Manifest, readme: string, into: string): string {
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
  const text = readFileSync(join(root, readme), 'utf8')
  // The README of a single client links to the manual, which that package does not contain.
  const unlinked = text.replace(/\[([^\]]+)\]\(\.\.\/\.\.\/([^)#]+)[^)]*\)/g, '$1 (`$2` in a clone)')
  writeFileSync(join(folder, 'README.md'), unlinked)
  copyFileSync(join(root, 'LICENSE'), join(folder, 'LICENSE'))
  for (const name of documentsOf(manifest)) cpSync(join(root, name), join(folder, name), { recursive: true })
  const args = ['pack', '--silent', '--ignore-scripts', `--pack-destination=${into}`]
  const name = execFileSync('npm', args, { cwd: folder, encoding: 'utf8' })
  return join(into, name.trim())
}
