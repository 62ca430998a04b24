import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Writes the licences of the packages that are bundled into ours, as those licences require. `files` are
 * modules from `node_modules`.
 */
export function writeLicenses(files: readonly string[], into: string): void {
  const folders = new Set(
    files.flatMap(
      file => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file.replaceAll('\\', '/'))?.[0] ?? [],
    ),
  )
  const texts = [...folders].sort().map(folder => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
    const text = readFileSync(licenseFileOf(name, folder), 'utf8').trim()
    return `${name} ${version}: ${license}\n\n${text}\n`
  })
  writeFileSync(into, texts.join(`\n${'-'.repeat(80)}\n\n`))
}

/** Some packages are published without a licence file. The folder `licenses` has one for each. */
function licenseFileOf(name: string, folder: string): string {
  const [own] = globSync('{LICENSE,LICENCE,license,License}*', { cwd: folder })
  if (own !== undefined) return join(folder, own)
  const kept = join(import.meta.dirname, 'licenses', `${name.replace('@', '').replace('/', '-')}.txt`)
  if (existsSync(kept)) return kept
  throw new Error(`The bundled package ${name} has no licence file. Fix: save its licence as ${kept}`)
}
