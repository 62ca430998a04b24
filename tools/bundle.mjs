// Bundles each server, and the command line, into few files: `node tools/bundle.mjs FOLDER`. A bundle starts
// twice as fast as the sources, which consist of a hundred modules, and needs less memory.
import { isAbsolute, relative } from 'node:path'
import { rolldown } from 'rolldown'

const folder = process.argv[2]
/** Modules with side effects: the check of Node's version, and the module that imports it. */
const doSomethingWhenLoaded = /platform.src.(index|node-version)\.ts$/
/** Packages in plain JavaScript that consist of many modules, or of which the programs use only a part. */
const bundledPackages = /^(zod|hono|@hono\/node-server|re2js|@bufbuild\/protobuf)(\/|$)/
/** The dashboard finds its web pages relative to its source file, so that file keeps its URL in the bundle. */
const keepDashboardUrl = {
  name: 'keep-dashboard-url',
  transform: {
    filter: { id: /dashboard.src.server.dashboard\.ts$/ },
    handler(code, id) {
      const path = JSON.stringify(relative(folder, id).replaceAll('\\', '/'))
      return code.replaceAll('import.meta.url', `new URL(${path}, import.meta.url)`)
    },
  },
}
for (const name of ['zookeeper-server', 'broker', 'registry', 'monitor', 'dashboard', 'cli']) {
  const bundle = await rolldown({
    input: { [name]: `packages/${name}/src/main.ts` },
    platform: 'node',
    // Drops unused modules, so that commands start faster.
    treeshake: {
      moduleSideEffects: id => !/packages.[a-z-]+.src/.test(id) || doSomethingWhenLoaded.test(id),
    },
    // Other packages from npm are not bundled: some have native parts.
    external: id => !isAbsolute(id) && !/^(\.|@vivarium\/|packages\/)/.test(id) && !bundledPackages.test(id),
    plugins: [keepDashboardUrl],
  })
  await bundle.write({
    dir: folder,
    format: 'esm',
    entryFileNames: '[name].mjs',
    chunkFileNames: `${name}-[name].mjs`,
    // V8 keeps a module's source text in memory, with two bytes per character unless all of it is Latin-1.
    // Names and line breaks stay, for stack traces.
    comments: false,
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
  })
  await bundle.close()
}
