import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Manifest, root } from './published.ts'

/** Options that make `npm install` quick and quiet. */
export const quietly = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error']

/**
 * Creates a folder and installs packages there, given as name and address. Other dependencies get this
 * clone's versions, which npm has cached: it works offline.
 */
export function createProject(folder: string, dependencies: Readonly<Record<string, string>>): void {
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'))
  const packages: Record<string, object> = {}
  for (const [path, { dev: _, ...entry }] of Object.entries<{ dev?: boolean; link?: boolean }>(lock.packages))
    if (path.startsWith('node_modules/') && !entry.link) packages[path] = entry
  for (const [name, address] of Object.entries(dependencies))
    if (address.startsWith('file:'))
      packages[`node_modules/${name}`] = { ...manifestIn(address.slice('file:'.length)), resolved: address }
  const own = { name: 'project', private: true, type: 'module', dependencies }
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'package.json'), JSON.stringify(own))
  const locked = { name: own.name, lockfileVersion: 3, requires: true, packages: { '': own, ...packages } }
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify(locked))
  execFileSync('npm', ['install', ...quietly, '--allow-git=all'], { cwd: folder, stdio: 'pipe' })
}

function manifestIn(tarball: string): Manifest {
  return JSON.parse(execFileSync('tar', ['-xzOf', tarball, 'package/package.json'], { encoding: 'utf8' }))
}
