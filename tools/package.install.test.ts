// Installs the package `vivarium` from its tarball, and checks that it has everything that its manual promises.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import {
  copyFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { link, runExamples } from './examples.ts'
import { buildAndInstall } from './release/install.ts'
import { runMainJob } from './release/main-job.ts'
import { libraryEntries, root } from './release/published.ts'
import { documentsOf, releasedManifest } from './release/tarball.ts'

const folder = mkdtempSync(join(tmpdir(), 'package-'))
let project = ''

before(async () => {
  project = await buildAndInstall(folder)
})

after(() => rmSync(folder, { recursive: true, force: true }))

test('one tarball has the command and all libraries, and all examples of the README and docs/ run with it', async () => {
  const command = [process.execPath, join(project, 'node_modules/.bin/vivarium')] as const
  await runMainJob({ command, folder: project }, ports =>
    runExamples(
      project,
      globSync(['README.md', 'packages/kafkajs/README.md', 'docs/**/*.md'], { cwd: root }),
      ports,
      process.execPath,
    ),
  )
  copyFileSync(join(root, 'tools/release/every-library.mjs'), join(project, 'every-library.mjs'))
  const output = execFileSync(process.execPath, ['every-library.mjs'], {
    cwd: project,
    encoding: 'utf8',
    timeout: 60_000,
  })
  assert.match(output, /^read 3; hello was said 3 times$/m)
})

test('every module that the manual names, and every other public one, loads with import and with require', () => {
  const named = globSync(['README.md', 'docs/**/*.md'], { cwd: root }).flatMap(
    page => readFileSync(join(root, page), 'utf8').match(/(?<=['`])vivarium\/[a-z/-]+(?=['`])/g) ?? [],
  )
  assert.ok(named.includes('vivarium/kafka/telemetry'))
  const names = [...new Set([...named, ...libraryEntries().map(({ name }) => name)])]
  // The other tests show that the rest works without these optional packages.
  const cwd = join(folder, 'with-peers')
  cpSync(project, cwd, { recursive: true, verbatimSymlinks: true })
  for (const peer of ['avsc', '@bufbuild', 'vitest']) link(cwd, peer)
  const imports = names.map(name => `await import('${name}')`)
  execFileSync(process.execPath, ['--input-type=module', '--eval', imports.join('\n')], { cwd })
  // Jest cannot require an ES module either. Vitest is one, and always imports.
  const flags = ['--no-experimental-require-module', '--input-type=commonjs']
  const requires = names.filter(name => !name.endsWith('/vitest')).map(name => `require('${name}')`)
  execFileSync(process.execPath, [...flags, '--eval', requires.join('\n')], { cwd })
})

test('the package has its documents and every page that its messages name, and the help says where', () => {
  const installed = join(project, 'node_modules', 'vivarium')
  const pages = globSync('lib/**/*.js', { cwd: installed }).flatMap(
    file => readFileSync(join(installed, file), 'utf8').match(/(?<![\w/])docs\/[a-z/-]+\.md/g) ?? [],
  )
  assert.ok(pages.includes('docs/guides/notifications.md'))
  assert.deepEqual(
    [...pages, ...documentsOf(releasedManifest())].filter(page => !existsSync(join(installed, page))),
    [],
  )
  const help = execFileSync('npx', ['--no-install', 'vivarium', '--help'], { cwd: project, encoding: 'utf8' })
  assert.match(help, /The manual is in node_modules.vivarium.docs\./)
})

test('under a script of npm, messages name a command that also works in another terminal', () => {
  const cwd = mkdtempSync(join(project, 'scripts-'))
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts: { kill: 'vivarium kill leader' } }))
  const { stderr } = spawnSync('npm', ['run', 'kill'], { cwd, encoding: 'utf8' })
  assert.match(stderr, /npx --no-install vivarium up/)
})
