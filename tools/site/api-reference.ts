// Generates the site's API reference with TypeDoc. TypeDoc needs the compiler API of TypeScript 6, while this
// project compiles with TypeScript 7. So TypeDoc reads the emitted declarations instead of the sources.
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { moduleOf } from '../release/modules.ts'
import { libraryEntries, publishedPackages, root, withImported } from '../release/published.ts'
import { Types } from '../release/types.ts'
import type { Link } from './pages.ts'

/**
 * Writes a page for each entry point of the libraries to pages/api/ in the work folder, and returns their
 * links.
 */
export function writeApiReference(site: string, workFolder: string): Link[] {
  const declarations = join(workFolder, 'declarations')
  mkdirSync(declarations, { recursive: true })
  const entries = libraryEntries()
  const packages = publishedPackages()
  const needed = new Set(entries.flatMap(({ library }) => withImported(library.folder, packages)))
  using types = new Types([...needed])
  const entryPoints = entries.map(({ name, entry }) => {
    types.copy(entry.source, declarations)
    const file = `${name.replaceAll('/', '-')}.d.ts`
    const text = `/** @module ${name} */\nexport * from './${moduleOf(entry.source)}.js'\n`
    writeFileSync(join(declarations, file), text)
    return file
  })

  const tsconfig = { extends: join(root, 'tsconfig.json'), include: entryPoints }
  writeFileSync(join(declarations, 'tsconfig.json'), JSON.stringify(tsconfig))
  const typedoc = join(site, 'node_modules', 'typedoc', 'bin', 'typedoc')
  const args = ['--options', join(site, 'typedoc.json'), '--out', join(workFolder, 'pages', 'api')]
  execFileSync(process.execPath, [typedoc, ...args, ...entryPoints], { cwd: declarations, stdio: 'inherit' })
  return entries.map(({ name }) => ({ text: name, link: `/api/${name}.md` }))
}
