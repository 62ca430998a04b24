import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { readManifest, root } from './published.ts'

const onlyForClones = /^(node_modules|target|vivarium|tsconfig\.json|package-lock\.json|.*\.test\.ts)$/

/** Writes the examples as a project of their own, which users copy out of the installed package. */
export function writeExampleApplications(into: string): void {
  cpSync(join(root, 'examples'), into, {
    recursive: true,
    filter: path => !onlyForClones.test(basename(path)),
  })
  const manifest = {
    name: 'vivarium-examples',
    private: true,
    type: 'module',
    scripts: { start: 'vivarium up', example: 'node run.ts' },
    dependencies: readManifest('examples').dependencies,
  }
  writeFileSync(join(into, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
  for (const name of globSync('**/README.md', { cwd: into })) {
    const text = readFileSync(join(into, name), 'utf8')
      .replaceAll('bin/vivarium', 'npx --no-install vivarium')
      .replaceAll('bin/zkCli.sh', 'npx --no-install vivarium zk')
      .replaceAll('npx --no-install node examples/', 'node ')
      // The manual stays in the package when the examples are copied out of it.
      .replace(/\[([^\]]+)\]\([./]+docs\/[^)]+\)/g, '$1')
    writeFileSync(join(into, name), text)
  }
}
