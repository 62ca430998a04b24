import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runMainJob } from './main-job.ts'
import { runProductionJob } from './production-job.ts'
import { root } from './published.ts'
import { machineWith, nodeOf } from './toolbox.ts'

export interface Artefacts {
  /** The tarball of everything. */
  readonly tarball: string
  readonly clients: readonly string[]
  /** The executable for this machine; null if there is none. */
  readonly executable: string | null
  readonly gitAddresses: readonly string[]
}

interface SmokeTest {
  readonly title: string
  run(folder: string): void | Promise<void>
}

/** Installs each artefact in an empty folder, as its users will, and smoke-tests it. */
export async function runSmokeTests(artefacts: Artefacts): Promise<void> {
  for (const { title, run } of smokeTests(artefacts)) {
    const folder = mkdtempSync(join(tmpdir(), 'try-'))
    const beganMs = performance.now()
    try {
      await run(folder)
    } catch (error) {
      throw new Error(`${title}: it does not work in ${folder}, which is kept`, { cause: error })
    }
    rmSync(folder, { recursive: true, force: true })
    console.error(`  works  ${title} (${Math.round((performance.now() - beganMs) / 1000)} s)`)
  }
}

function* smokeTests({ tarball, clients, executable, gitAddresses }: Artefacts): Generator<SmokeTest> {
  for (const [node, npm] of [
    ['26', '12'],
    ['24', '11'],
    ['22', '11'],
  ] as const)
    yield {
      title: `the tarball, with Node ${node} and npm ${npm}`,
      run: folder => tryPackage(folder, tarball, node, npm),
    }
  yield {
    title: 'the tarball, with Node 20 and a newer one beside it',
    run: folder => tryOldNode(folder, tarball),
  }
  for (const address of gitAddresses)
    yield {
      title: `${address}, with Node 24 and npm 12`,
      run: folder => tryPackage(folder, address, '24', '12'),
    }
  yield { title: 'the tarball installed globally (-g)', run: folder => tryGlobally(folder, tarball) }
  for (const client of clients)
    yield { title: `${client.replace(/^.*\//, '')} alone`, run: folder => tryClient(folder, client) }
  if (executable === null) return
  yield {
    title: 'the executable, without Node',
    run: async folder => {
      copyFileSync(executable, join(folder, 'vivarium'))
      const installation = { command: [join(folder, 'vivarium')], folder, env: { PATH: '' } } as const
      await runMainJob(installation)
      await runProductionJob(installation)
    },
  }
}

async function tryPackage(folder: string, address: string, node: string, npm: string): Promise<void> {
  const env = machineWith(node, npm)
  install(folder, address, env)
  await runMainJob({ command: ['npx', '--no-install', 'vivarium'], folder, env })
  runEveryLibrary(folder, nodeOf(node))
}

async function tryOldNode(folder: string, tarball: string): Promise<void> {
  const env = machineWith('20', '11')
  install(folder, tarball, env)
  const { status, stderr } = spawnSync('npx', ['--no-install', 'vivarium', 'up'], {
    cwd: folder,
    env,
    encoding: 'utf8',
  })
  assert.equal(status, 1)
  // The advice is followed to the letter.
  const [, advised] = /run: npm install --no-save (\S+)/.exec(stderr) ?? assert.fail(stderr)
  execFileSync('npm', ['install', '--no-save', advised!], { cwd: folder, env, stdio: 'pipe' })
  await runMainJob({ command: ['npx', '--no-install', 'vivarium'], folder, env })
}

async function tryGlobally(folder: string, tarball: string): Promise<void> {
  const env = machineWith('24', '11')
  execFileSync('npm', ['install', '--global', '--prefix', folder, tarball], { env, stdio: 'pipe' })
  await runMainJob({ command: [join(folder, 'bin', 'vivarium')], folder, env })
}

function tryClient(folder: string, tarball: string): void {
  install(folder, tarball, machineWith('24', '11'))
  const name = Object.keys(
    JSON.parse(execFileSync('npm', ['ls', '--json'], { cwd: folder, encoding: 'utf8' })).dependencies,
  )[0]
  const code = `if (Object.keys(await import('${name}')).length === 0) process.exit(1)`
  execFileSync(nodeOf('24'), ['--input-type=module', '--eval', code], { cwd: folder, stdio: 'pipe' })
}

function install(folder: string, address: string, env: NodeJS.ProcessEnv): void {
  const isGit = address.startsWith('git+')
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }')
  execFileSync('npm', ['install', ...(isGit ? ['--allow-git=root'] : []), address], {
    cwd: folder,
    env,
    stdio: 'pipe',
  })
}

function runEveryLibrary(folder: string, node: string): void {
  copyFileSync(join(root, 'tools', 'release', 'every-library.mjs'), join(folder, 'every-library.mjs'))
  const output = execFileSync(node, ['every-library.mjs'], { cwd: folder, encoding: 'utf8', timeout: 60_000 })
  assert.match(output, /^read 3; hello was said 3 times$/m)
}
