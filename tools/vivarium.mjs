// Runs the `vivarium` command of a clone without a POSIX shell, for `npm start` and bin/vivarium.cmd. It
// prepares what bin/runtime.sh does.
import { globSync, statSync } from 'node:fs'
import { enableCompileCache } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

const root = join(import.meta.dirname, '..')
const cache = join(root, 'node_modules', '.cache')
const { env } = process

const modifiedMs = path => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0
const bundledMs = modifiedMs(join(cache, 'servers', '.bundled-from'))
const isBundled = globSync('packages/*/src/**', { cwd: root }).every(
  path => modifiedMs(join(root, path)) <= bundledMs,
)

env.VIVARIUM_SERVERS = isBundled ? join(cache, 'servers') : ''
const tunables = process.argv[2] === 'up' ? 'glibc.malloc.arena_max=1' : 'glibc.malloc.hugetlb=1'
env.GLIBC_TUNABLES = [tunables, env.GLIBC_TUNABLES].filter(Boolean).join(':')
env.NODE_COMPILE_CACHE ||= join(cache, 'compiled')
enableCompileCache(env.NODE_COMPILE_CACHE)
await import(
  pathToFileURL(
    isBundled ? join(cache, 'servers', 'cli.mjs') : join(root, 'packages', 'cli', 'src', 'main.ts'),
  )
)
