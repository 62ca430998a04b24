// Tests what `npm run release` makes, as users install it: the package `vivarium` from its tarball, from a
// git address and globally, a client alone, and the single executable.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { after, before, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { freePorts } from '../packages/test-support/src/free-ports.ts'
import { readmeOutputs, redirection, runExamples } from './examples.ts'
import { commitFolder } from './release/branch.ts'
import { packClients } from './release/clients.ts'
import { type Architecture, buildExecutable } from './release/executable/build.ts'
import { runMainJob } from './release/main-job.ts'
import { nativeDependencies } from './release/natives.ts'
import { buildPackage } from './release/package.ts'
import { createProject, quietly } from './release/projects.ts'
import { publishedPackages, readManifest, root } from './release/published.ts'
import { pack, releasedManifest } from './release/tarball.ts'
import { Types } from './release/types.ts'

const folder = mkdtempSync(join(tmpdir(), 'release-'))
const built = join(folder, 'package')
const project = join(folder, 'project')
const networkError = /ENOTFOUND|ECONNREFUSED|EAI_AGAIN|ENETUNREACH/
let tarball = ''
let clients: string[] = []

before(async () => {
  using types = new Types(publishedPackages())
  await buildPackage(join(built, 'lib'), types)
  tarball = pack(built, releasedManifest(), 'README.md', folder)
  clients = await packClients(join(folder, 'clients'), types, folder)
  createProject(project, { vivarium: `file:${tarball}` })
})

after(() => rmSync(folder, { recursive: true, force: true }))

test('package.json names the native packages that the workspaces need, for installs from a git address', () => {
  const { dependencies, optionalDependencies } = readManifest('.')
  assert.deepEqual({ dependencies, optionalDependencies }, nativeDependencies(publishedPackages()))
})

test('one tarball has the command and all libraries, and all examples of the README and docs/ run with it', async () => {
  const command = [process.execPath, join(project, 'node_modules/.bin/vivarium')] as const
  await runMainJob({ command, folder: project }, ports =>
    runExamples(project, globSync(['README.md', 'docs/**/*.md'], { cwd: root }), ports, process.execPath),
  )
  copyFileSync(join(root, 'tools/release/every-library.mjs'), join(project, 'every-library.mjs'))
  const output = execFileSync(process.execPath, ['every-library.mjs'], {
    cwd: project,
    encoding: 'utf8',
    timeout: 60_000,
  })
  assert.match(output, /^read 3; hello was said 3 times$/m)
})

test('after the commands of the installation guide, Node runs the programs of the README as they are', async t => {
  const cwd = join(folder, 'newcomer')
  mkdirSync(cwd)
  copyFileSync(tarball, join(cwd, basename(tarball)))
  const [commands] = /^npm init[^`]*/m.exec(readFileSync(join(root, 'docs/guides/install.md'), 'utf8'))!
  const env = { ...process.env, npm_config_prefer_offline: 'true', npm_config_audit: 'false' }
  const { status, stderr } = spawnSync('sh', ['-ec', commands], { cwd, env, encoding: 'utf8' })
  if (networkError.test(stderr)) return t.skip('npm is out of reach')
  assert.equal(status, 0, stderr)

  const command = [process.execPath, join(cwd, 'node_modules/.bin/vivarium')] as const
  await runMainJob({ command, folder: cwd }, ports => {
    for (const [name, expected] of Object.entries(readmeOutputs)) {
      copyFileSync(join(root, 'examples', 'readme', `${name}.ts`), join(cwd, 'program.ts'))
      const args = ['--import', redirection(ports), 'program.ts']
      assert.match(
        execFileSync(process.execPath, args, { cwd, encoding: 'utf8', timeout: 180_000 }),
        expected,
      )
    }
  })
})

test('the clients and the test kit load where ES modules cannot be required, as in Jest', () => {
  const code = ['kafka', 'zookeeper', 'streams', 'testing/jest'].map(name => `require('vivarium/${name}')`)
  const flags = ['--no-experimental-require-module', '--input-type=commonjs']
  const { status, stderr } = spawnSync(process.execPath, [...flags, '--eval', code.join(';')], {
    cwd: project,
  })
  assert.equal(status, 0, `${stderr}`)
})

test('the monitor of the package delivers a webhook, with the HTTP library that it loads on first use', async () => {
  await using receiver = createServer((_, response) => response.writeHead(204).end()).listen(0, '127.0.0.1')
  await once(receiver, 'listening')
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`
  const path = join(project, 'node_modules/vivarium/lib/monitor/dist/alerts/node-transport.js')
  const { nodeTransport } = await import(pathToFileURL(path).href)
  assert.deepEqual(await nodeTransport.post({ url, headers: {}, body: '{}' }), { status: 204, text: '' })
})

test('a git address of the branch with the built package gives the same', () => {
  const repository = join(folder, 'repository')
  execFileSync('git', ['init', '--quiet', '--initial-branch=package', repository])
  for (const [key, value] of Object.entries({ name: 'test', email: 'test@localhost' }))
    execFileSync('git', ['-C', repository, 'config', `user.${key}`, value])
  commitFolder(built, repository, 'package', 'A test')
  const installDir = join(folder, 'from-git')
  createProject(installDir, { vivarium: `git+file://${repository}#package` })
  const version = execFileSync(join(installDir, 'node_modules/.bin/vivarium'), ['--version'], {
    encoding: 'utf8',
  })
  assert.match(version, /^\d+\.\d+\.\d+ /)
})

test('with -g, the command is installed globally', t => {
  const prefix = join(folder, 'machine')
  const options = ['--global', '--prefix', prefix, ...quietly]
  const { status, stderr } = spawnSync('npm', ['install', ...options, tarball], { encoding: 'utf8' })
  if (networkError.test(stderr)) return t.skip('npm is out of reach')
  assert.equal(status, 0, stderr)
  const help = execFileSync(join(prefix, 'bin/vivarium'), ['--help'], { encoding: 'utf8' })
  assert.match(help, /^ {2}up /m)
})

test('each client has its own tarball, which needs none of our other packages', () => {
  const packages = clients.map(path => [
    `@vivarium/${/vivarium-(.*)-[\d.]+\.tgz$/.exec(path)![1]}`,
    `file:${path}`,
  ])
  const installDir = join(folder, 'clients-alone')
  createProject(installDir, Object.fromEntries(packages))
  const code = packages.map(([name]) => `console.log(Object.keys(await import('${name}')).join())`).join('\n')
  const args = ['--input-type=module', '--eval', code]
  const exported = execFileSync(process.execPath, args, { cwd: installDir, encoding: 'utf8' })
  for (const name of ['Producer', 'ZooKeeper']) assert.match(exported, new RegExp(`\\b${name}\\b`))
})

test('the single executable runs everything without Node, also under the names of Apache’s tools', {
  skip: process.platform === 'linux' ? false : 'it is made for Linux',
}, async () => {
  const installDir = join(folder, 'one-file')
  mkdirSync(installDir)
  const vivarium = join(installDir, 'vivarium')
  await buildExecutable(process.arch as Architecture, vivarium)
  const env = { PATH: '' }
  await runMainJob({ command: [vivarium], folder: installDir, env })
  execFileSync(vivarium, ['link', 'bin'], { cwd: installDir, env })

  const [port] = await freePorts(1)
  const settings = [`dataDir=${installDir}/single`, `clientPort=${port}`, 'admin.enableServer=false']
  writeFileSync(join(installDir, 'zoo.cfg'), settings.join('\n'))
  const run = (name: string, ...args: string[]) =>
    spawnSync(join(installDir, 'bin', name), args, {
      cwd: installDir,
      env,
      encoding: 'utf8',
      timeout: 60_000,
    })
  run('zookeeper-server-start.sh', '-daemon', 'zoo.cfg')
  const server = ['-server', `127.0.0.1:${port}`, '-waitforconnection']
  assert.match(run('zkCli.sh', ...server, 'ls', '/').stdout, /\[zookeeper\]/)
  assert.equal(run('zookeeper-server-stop.sh').status, 0)
  // It finds the server until that has exited.
  while (run('zookeeper-server-stop.sh').status === 0);
})

test('the packages hold the Kafka client in a few modules, because each module slows its import down', () => {
  for (const lib of [join(built, 'lib'), join(folder, 'clients', 'kafka-client', 'lib')]) {
    const modules = globSync('{bytes,platform,kafka-protocol,kafka-client}/dist/**/*.js', { cwd: lib })
    assert.ok(modules.length > 0 && modules.length < 100, `${lib} has ${modules.length} modules`)
  }
})
