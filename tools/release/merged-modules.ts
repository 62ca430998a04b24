import { dirname, join, relative, resolve } from 'node:path'
import { type Plugin, rolldown } from 'rolldown'
import { type Published, root, withImported } from './published.ts'

/** The entries of the package import this module first, by its path. */
const versionCheck = join('packages', 'platform', 'src', 'node-version.ts')

/**
 * Returns a plugin that replaces the modules of the clients, and of the packages below them, with a few files
 * for each package. Node spends more time on finding and linking hundreds of modules than on running them. None
 * of these packages reads a file beside its modules, so their layout does not matter.
 */
export async function mergedModules(packages: readonly Published[]): Promise<Plugin> {
  const clients = packages.filter(({ folder }) => folder.endsWith('-client'))
  const files = new Map<string, string>()
  for (const one of new Set(clients.flatMap(({ folder }) => withImported(folder, packages))))
    for (const [path, code] of await merge(one)) files.set(path, code)
  return {
    name: 'merged modules',
    resolveId(id, importer) {
      const path = importer !== undefined && id.startsWith('.') ? resolve(dirname(importer), id) : id
      return files.has(path) ? path : null
    },
    load: id => files.get(id) ?? null,
  }
}

/** Returns the code of a package's entries and of the chunks that they share, by paths among its sources. */
async function merge({ folder, entries }: Published): Promise<[path: string, code: string][]> {
  const sources = join(root, 'packages', folder, 'src')
  const inputs = [...entries.map(({ source }) => source), ...(folder === 'platform' ? [versionCheck] : [])]
  const bundle = await rolldown({
    cwd: root,
    input: Object.fromEntries(inputs.map(path => [relative(sources, join(root, path)), path])),
    platform: 'node',
    transform: { target: 'node22.15' },
    external: (id, importer, isResolved) => importer !== undefined && !isResolved && !id.startsWith('.'),
  })
  const { output } = await bundle.generate({ entryFileNames: '[name]', chunkFileNames: 'chunk-[name].ts' })
  await bundle.close()
  return output.flatMap(file => (file.type === 'chunk' ? [[join(sources, file.fileName), file.code]] : []))
}
