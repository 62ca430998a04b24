// `npm run setup` prepares a clone: it installs the dependencies, bundles the programs and builds the
// dashboard, skipping what is up to date. With `--no-bundles`, the programs run from their sources if those
// have changed. Written in plain JavaScript for Node 20, because it runs before the pinned Node version is
// installed.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildPage, demandRuntime, npm, run, runtime } from './runtime.mjs'

const root = fileURLToPath(new URL('..', import.meta.url))
process.chdir(root)

const major = Number(process.versions.node.split('.')[0])
if (major < 20) {
  console.error(`Vivarium needs Node 20 or newer to install itself; this is ${process.version}.`)
  process.exit(1)
}

const installStamp = join('node_modules', '.vivarium-installed')
const lock = fingerprint(['package-lock.json'])
if (!isCurrent(installStamp, lock)) {
  demandWritable()
  console.error('Installing dependencies (once; about half a minute) …')
  // npm announces each script on standard output, and reports problems on the other one.
  const stdio = ['ignore', 'ignore', 2]
  npm(['install', '--no-audit', '--no-fund'], { stdio })
  demandRuntime()
  // On an older Node, npm silently skips the binary of RocksDB. So npm runs once more, on the pinned one.
  if (major < 24) {
    const env = { ...process.env, PATH: `${join(root, dirname(runtime))}${delimiter}${process.env.PATH}` }
    npm(['install', '--no-audit', '--no-fund'], { stdio, env, node: join(root, runtime) })
  }
  // `npm install` may rewrite the lock file, so its fingerprint is taken again.
  writeFileSync(installStamp, fingerprint(['package-lock.json']))
} else demandRuntime()

const web = join('packages', 'dashboard', 'src', 'web')
const bundles = join(root, 'node_modules', '.cache', 'servers')
if (!process.argv.includes('--no-bundles')) bundle()

if (existsSync(join(web, 'index.html'))) {
  const webStamp = join('packages', 'dashboard', 'dist', 'web', '.built-from')
  // The page shares these files with the monitor and its own server.
  const shared = [
    join('packages', 'monitor', 'src', 'silencing.ts'),
    ...['impact.ts', 'causes.ts'].map(name => join('packages', 'monitor', 'src', 'alerts', name)),
    ...filesBelow(join('packages', 'dashboard', 'src', 'api')),
  ]
  const sources = fingerprint([...shared, ...filesBelow(web)])
  if (!isCurrent(webStamp, sources)) {
    demandWritable()
    console.error('Building the dashboard (once) …')
    buildPage()
    writeFileSync(webStamp, sources)
  }
}

function bundle() {
  const stamp = join(bundles, '.bundled-from')
  const readAt = new Date()
  const serverSources = fingerprint(['tools/bundle.mjs', 'package-lock.json', ...sources()])
  if (!isCurrent(stamp, serverSources)) {
    demandWritable()
    console.error('Preparing the programs (once) …')
    run(runtime, [join('tools', 'bundle.mjs'), bundles])
    compile()
  }
  // Written even if nothing was bundled: bin/runtime.sh treats sources newer than this file as changed.
  if (isWritable()) {
    writeFileSync(stamp, serverSources)
    fs.utimesSync(stamp, readAt, readAt)
  }
}

/** Whether this user may change the clone. Another user may have set it up for all users of the machine. */
function isWritable() {
  try {
    for (const path of ['.', 'node_modules']) if (existsSync(path)) fs.accessSync(path, fs.constants.W_OK)
    return true
  } catch {
    return false
  }
}

function demandWritable() {
  if (isWritable()) return
  console.error(
    `Vivarium is not set up completely, and you may not write to ${root}. Fix: run "npm run setup" as the owner of that folder, or clone Vivarium into one of your own.`,
  )
  process.exit(1)
}

/**
 * Fills the compile cache that bin/runtime.sh points to, so that programs start faster and use less memory.
 */
function compile() {
  const env = { ...process.env, NODE_COMPILE_CACHE: join(root, 'node_modules', '.cache', 'compiled') }
  // Started without a configuration file, a server only prints its usage and exits, which is enough to
  // compile it.
  const programs = [
    ['zookeeper-server'],
    ['broker'],
    ['registry'],
    ['monitor'],
    ['dashboard'],
    ['cli', 'up', '--help'],
    ['cli', 'kafka-topics', '--help'],
  ]
  // `vivarium up` loads this TypeScript file into every server. Unless the file is in the cache, each server
  // loads Node's TypeScript compiler for it, which occupies more than 10 MB until the server exits.
  const flags = ['--import', './packages/cli/src/commands/up/child-guard.ts']
  for (const [name, ...args] of programs)
    spawnSync(runtime, [...flags, join(bundles, `${name}.mjs`), ...args], {
      env,
      stdio: 'ignore',
    })
}

/** The source files of all packages, except the dashboard's web page. */
function sources() {
  const packages = fs.readdirSync('packages').map(name => join('packages', name, 'src'))
  return packages
    .filter(existsSync)
    .flatMap(filesBelow)
    .filter(path => !path.startsWith(web))
}

function isCurrent(stamp, wanted) {
  return existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted
}

function fingerprint(files) {
  const hash = createHash('sha256')
  for (const file of files) hash.update(file).update(readFileSync(file))
  return hash.digest('hex')
}

function filesBelow(folder) {
  return fs
    .readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(entry => join(entry.parentPath ?? entry.path, entry.name))
    .sort()
}
