import { execFileSync } from 'node:child_process'
import { copyFileSync, cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Manifest, readManifest, root } from './published.ts'

/** The entries of a manifest's `files` that are shipped as they are. */
const documents = ['docs', 'CHANGELOG.md', 'SECURITY.md']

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
 * Packs a folder whose files are complete except for the manifest and the documents. Returns the path of the
 * tarball.
 */
export function pack(folder: string, manifest: Manifest, readme: string, into: string): string {
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
  copyFileSync(join(root, readme), join(folder, 'README.md'))
  copyFileSync(join(root, 'LICENSE'), join(folder, 'LICENSE'))
  for (const name of manifest.files?.filter(one => documents.includes(one)) ?? [])
    cpSync(join(root, name), join(folder, name), { recursive: true })
  const args = ['pack', '--silent', '--ignore-scripts', `--pack-destination=${into}`]
  const name = execFileSync('npm', args, { cwd: folder, encoding: 'utf8' })
  return join(into, name.trim())
}
