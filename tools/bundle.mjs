// Bundles each server, and the command line, into few files: `node tools/bundle.mjs FOLDER`. A bundle starts
// twice as fast as the sources, which consist of a hundred modules, and needs less memory.
import { isAbsolute } from 'node:path'
import { rolldown } from 'rolldown'

const folder = process.argv[2]
/** Modules with side effects: the check of Node's version, and the module that imports it. */
const doSomethingWhenLoaded = /platform.src.(index|node-version)\.ts$/
for (const name of ['zookeeper-server', 'broker', 'registry', 'monitor', 'cli']) {
  const bundle = await rolldown({
    input: { [name]: `packages/${name}/src/main.ts` },
    platform: 'node',
    resolve: { conditionNames: ['source'] },
    // Drops unused modules, so that commands start faster.
    treeshake: {
      moduleSideEffects: id => !/packages.[a-z-]+.src/.test(id) || doSomethingWhenLoaded.test(id),
    },
    // Packages from npm are not bundled: some have native parts.
    external: id => !isAbsolute(id) && !/^(\.|@vivarium\/|packages\/)/.test(id),
  })
  await bundle.write({
    dir: folder,
    format: 'esm',
    entryFileNames: '[name].mjs',
    chunkFileNames: `${name}-[name].mjs`,
  })
  await bundle.close()
}
