// Tests what `npm run release` makes, as users install it: the package `vivarium` from its tarball, from a
// git address and globally, a client alone, and the single executable. package.install.test.ts compares the
// package with its manual.
import assert from 'node:assert/strict'
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, delimiter, dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { publint } from 'publint'
import { formatMessage } from 'publint/utils'
import { freePorts, freeWatchPort } from '../packages/test-support/src/free-ports.ts'
import { until } from '../packages/test-support/src/until.ts'
import { readmeOutputs, redirection } from './examples.ts'
import { commitFolder } from './release/branch.ts'
import { packClients } from './release/clients.ts'
import { type Architecture, buildExecutable } from './release/executable/build.ts'
import { runMainJob } from './release/main-job.ts'
import { nativeDependencies } from './release/natives.ts'
import { buildPackage } from './release/package.ts'
import { runProductionJob } from './release/production-job.ts'
import { createProject, quietly } from './release/projects.ts'
import { publishedPackages, readManifest, root } from './release/published.ts'
import { canRunAsShipped, runAsShipped } from './release/shipped-tests.ts'
import { pack, releasedManifest } from './release/tarball.ts'
import { pnpmFolder } from './release/toolbox.ts'
import { Types } from './release/types.ts'

const folder = mkdtempSync(join(tmpdir(), 'release-'))
const built = join(folder, 'package')
const project = join(folder, 'project')
const networkError = /ENOTFOUND|ECONNREFUSED|EAI_AGAIN|ENETUNREACH/
const onlyLinux = { skip: process.platform !== 'linux' && 'needs Linux' }
let tarball = ''
let clients: string[] = []
const types = new Types(publishedPackages())

before(async () => {
  await buildPackage(join(built, 'lib'), types)
  tarball = pack(built, releasedManifest(), 'README.md', folder)
  clients = await packClients(join(folder, 'clients'), types, folder)
  createProject(project, { vivarium: `file:${tarball}` })
})

after(() => {
  types[Symbol.dispose]()
  rmSync(folder, { recursive: true, force: true })
})

test('package.json names the native packages that the workspaces need, for installs from a git address', () => {
  const { dependencies, optionalDependencies } = readManifest('.')
  assert.deepEqual({ dependencies, optionalDependencies }, nativeDependencies(publishedPackages()))
})

test('a public module whose types need an undeclared package fails the build', () => {
  const manifest = { ...releasedManifest(), peerDependencies: {} }
  assert.throws(
    () => types.demandResolvable('packages/kafka-client/src/formats/protobuf.ts', manifest),
    /need @bufbuild\/protobuf, through .*, but vivarium does not depend on it/,
  )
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

test('on a Node that is too old, the command says so in one line', () => {
  const pretend = `data:text/javascript,${encodeURIComponent(
    "Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '22.1.0' } })",
  )}`
  const program = join(project, 'node_modules', '.bin', 'vivarium')
  assert.throws(
    () =>
      execFileSync(process.execPath, ['--import', pretend, program, '--help'], {
        encoding: 'utf8',
        stdio: 'pipe',
        cwd: project,
        // Otherwise it finds another Node, and runs with that.
        env: { PATH: '' },
      }),
    {
      status: 1,
      stdout: '',
      stderr: `Vivarium needs Node 22.15 or later; this is Node 22.1.0. Fix: upgrade Node, or run: npm install --no-save node-${process.platform}-${process.arch}@26\n`,
    },
  )
})

test('publint reports no problem in any tarball', async () => {
  for (const path of [tarball, ...clients]) {
    const { buffer } = Uint8Array.from(readFileSync(path))
    const { messages, pkg = {} } = await publint({ pack: { tarball: buffer } })
    assert.deepEqual(
      messages.map(message => formatMessage(message, pkg)),
      [],
      path,
    )
  }
})

test('the README’s servers start one by one from the package alone, as the README says', async t => {
  const [zookeeper, kafka] = await freePorts(2)
  const withOwnPorts = (text: string) =>
    text.replaceAll('2181', `${zookeeper}`).replaceAll('9092', `${kafka}`)
  const cwd = mkdtempSync(join(project, 'one-by-one-'))
  execFileSync('npx', ['--no-install', 'vivarium', 'init', 'config'], { cwd })
  for (const path of globSync(join(cwd, 'config', '*')))
    writeFileSync(path, withOwnPorts(readFileSync(path, 'utf8')))
  const section = readFileSync(join(root, 'README.md'), 'utf8').split('## Start the servers one by one')[1]!
  const steps = withOwnPorts(section.split('```')[1]!).trim().split('\n')
  const [server, broker, create, watch, consume] = steps.map(step =>
    step.replace(/^bin\/(vivarium )?/, '').split(' '),
  )
  const vivarium = join(project, 'node_modules/.bin/vivarium')
  const running: ChildProcess[] = []
  t.after(async () => {
    for (const child of running.reverse()) if (child.kill()) await once(child, 'exit')
  })
  const start = async (args: string[], sign: string) => {
    const child = spawn(process.execPath, [vivarium, ...args], { cwd })
    running.push(child)
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (output += text))
    await until(
      () => output.includes(sign),
      () => output,
    )
  }

  await start(server!, 'binding to port')
  await start(broker!, '] started (')
  await start(create!, 'Created topic')
  await start([...watch!, '--port', `${await freeWatchPort()}`], 'The dashboard is at')
  await start(consume!, 'Processed a total of 3 messages')
})

test('the clients and the test kit load where ES modules cannot be required, as in Jest', () => {
  const code = ['kafka', 'zookeeper', 'streams', 'testing/jest'].map(name => `require('vivarium/${name}')`)
  const flags = ['--no-experimental-require-module', '--input-type=commonjs']
  const { status, stderr } = spawnSync(process.execPath, [...flags, '--eval', code.join(';')], {
    cwd: project,
  })
  assert.equal(status, 0, `${stderr}`)
})

test('the pnpm command of the installation guide installs a package that works, also a second time', t => {
  const cwd = join(folder, 'with-pnpm')
  mkdirSync(cwd)
  copyFileSync(tarball, join(cwd, basename(tarball)))
  writeFileSync(join(cwd, 'package.json'), '{ "private": true }')
  const [command] = /^pnpm add .*/m.exec(readFileSync(join(root, 'docs/guides/install.md'), 'utf8'))!
  const script = `${command}; rm -r node_modules; pnpm install; pnpm exec vivarium --version`
  const PATH = [pnpmFolder(), dirname(process.execPath), process.env.PATH].join(delimiter)
  const { status, stdout, stderr } = spawnSync('sh', ['-ec', script], {
    cwd,
    env: { ...process.env, PATH },
    encoding: 'utf8',
  })
  if (networkError.test(stderr)) return t.skip('npm is out of reach')
  assert.equal(status, 0, stdout + stderr)
  assert.match(stdout, /^\d+\.\d+\.\d+ \(ZooKeeper/m)
})

test('every relative import in the type declarations names a declaration', () => {
  for (const lib of [join(built, 'lib'), ...globSync(join(folder, 'clients', '*', 'lib'))])
    for (const file of globSync('**/*.d.{ts,cts}', { cwd: lib })) {
      const imports = readFileSync(join(lib, file), 'utf8').matchAll(
        /^(?![ /]*\*).*(?:from |import\()['"](\.[^'"]*)/gm,
      )
      for (const [, name] of imports)
        assert.ok(
          existsSync(join(lib, dirname(file), name!.replace(/\.(c?)js$/, '.d.$1ts'))),
          `${file} imports ${name}`,
        )
    }
})

test('a sample of our own tests passes with the modules of the package', () => {
  // Each loads code on first use, or starts a thread. The part `as-shipped` runs all the others.
  const files = [
    'monitor/test/alerts/receivers',
    'streams/test/thread-options',
    'registry/test/topic-format',
    'testing/test/fixtures',
  ].map(name => `packages/${name}.test.ts`)
  const lib = join(project, 'node_modules', 'vivarium', 'lib')
  assert.deepEqual(
    files.filter(file => !canRunAsShipped(lib, file)),
    [],
  )
  assert.equal(runAsShipped(lib, files), 0)
})

test(
  'under the commands of the systemd units, the package uses all its threads, addons and files',
  onlyLinux,
  () =>
    runProductionJob({
      command: [process.execPath, join(project, 'node_modules/.bin/vivarium')],
      folder: mkdtempSync(join(folder, 'services-')),
    }),
)

test('a git address of the branch with the built package gives the same', async () => {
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
  const command = [process.execPath, join(installDir, 'node_modules/.bin/vivarium')] as const
  await runMainJob({ command, folder: installDir })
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

test(
  'the single executable runs everything without Node, also under the names of Apache’s tools',
  onlyLinux,
  async () => {
    const installDir = join(folder, 'one-file')
    mkdirSync(installDir)
    const vivarium = join(installDir, 'vivarium')
    await buildExecutable(process.arch as Architecture, vivarium)
    const env = { PATH: '' }
    await runMainJob({ command: [vivarium], folder: installDir, env })
    await runProductionJob({ command: [vivarium], folder: mkdtempSync(join(folder, 'services-')), env })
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
    assert.match(run('kafka-run-class.sh', 'ZooKeeperMain', ...server, 'ls', '/').stdout, /\[zookeeper\]/)
    assert.equal(run('zookeeper-server-stop.sh').status, 0)
    // It finds the server until that has exited.
    while (run('zookeeper-server-stop.sh').status === 0);
  },
)

test('the packages hold the Kafka client in a few modules, because each module slows its import down', () => {
  for (const lib of [join(built, 'lib'), join(folder, 'clients', 'kafka-client', 'lib')]) {
    const modules = globSync('{bytes,platform,kafka-protocol,kafka-client}/dist/**/*.js', { cwd: lib })
    assert.ok(modules.length > 0 && modules.length < 100, `${lib} has ${modules.length} modules`)
  }
})
