import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildPage, demandRuntime, run, runtime } from '../runtime.mjs'

process.chdir(fileURLToPath(new URL('../..', import.meta.url)))
demandRuntime()
buildPage()
run(runtime, [join('tools', 'release', 'package.ts'), 'lib'])
