// Runs the package on the oldest versions of Node that the installation guide names.
import assert from 'node:assert/strict'
import { globSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { runExamples } from '../../../examples.ts'
import { buildAndInstall } from '../../../release/install.ts'
import { runMainJob } from '../../../release/main-job.ts'
import { runProductionJob } from '../../../release/production-job.ts'
import { root } from '../../../release/published.ts'
import { program, without } from '../../peers.ts'
import { linesOf, runProgram } from '../../programs.ts'

const skip = without('oldest-node')
const folder = mkdtempSync(join(tmpdir(), 'oldest-node-'))
const nodeOf = (name: string) => program('oldest-node', 'node_modules', name, 'bin', 'node')
let project = ''
const commandOn = (node: string) => [node, join(project, 'node_modules', '.bin', 'vivarium')] as const

before(async () => {
  if (!skip) project = await buildAndInstall(folder)
})
after(() => rmSync(folder, { recursive: true, force: true }))

test('the programs of the manual run on the oldest Node that supports `await using`', { skip }, () => {
  const node = nodeOf('node-for-programs')
  const pages = globSync(['README.md', 'docs/**/*.md'], { cwd: root })
  return runMainJob({ command: commandOn(node), folder: project }, ports =>
    runExamples(project, pages, ports, node),
  )
})

test('the servers use all their threads, addons and files on the oldest supported Node', { skip }, () =>
  runProductionJob({
    command: commandOn(nodeOf('node-for-commands')),
    folder: mkdtempSync(join(folder, 'services-')),
  }),
)

test('the examples in the help of every command work on the oldest supported Node', { skip }, async () => {
  const bin = join(folder, 'bin')
  mkdirSync(bin)
  const vivarium = commandOn(nodeOf('node-for-commands')).join(' ')
  for (const name of readdirSync(join(root, 'bin'))) {
    const command = name === 'vivarium' ? '' : name.replace(/\.sh$/, '')
    writeFileSync(join(bin, name), `#!/bin/sh\nexec ${vivarium} ${command} "$@"\n`, { mode: 0o755 })
  }
  // Within a test run, Node skips nested ones.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env
  const outcome = await runProgram(
    process.execPath,
    ['--test', 'packages/cli/test/documents/help-examples.slow.test.ts'],
    { timeoutMs: 1_800_000, env: { ...env, COMMANDS: bin } },
  )
  const lines = linesOf(outcome)
  for (const line of ['ℹ fail 0', 'ℹ cancelled 0', 'ℹ skipped 0'])
    assert.ok(lines.includes(line), outcome.stdout)
})
