// The twenty known bugs of packages/testing/test/known-bugs.slow.test.ts, with Vitest as the test runner.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { root } from '../../../release/published.ts'
import { linesOf, runProgram } from '../../programs.ts'

const inTesting = (path: string) => JSON.stringify(join(root, 'packages', 'testing', path))

const suite = `
  import { simulate } from ${inTesting('src/index.ts')}
  import { consumerBugs } from ${inTesting('test/known-bugs/consumers.ts')}
  import { coordinationBugs } from ${inTesting('test/known-bugs/coordination.ts')}
  import { producerBugs } from ${inTesting('test/known-bugs/producers.ts')}
  test.each(Object.entries({ ...consumerBugs, ...producerBugs, ...coordinationBugs }))('%s', async (_, bug) => {
    const failure = await simulate({ brokers: bug.brokers }, sim => bug.test(sim, false)).catch(error => error)
    expect(failure.message).toMatch(bug.needsNoFault ? /without any fault: Expected/ : /failed with [123] fault/)
    expect(failure.message).not.toMatch(/went differently|top of a module/)
  })`

// Node loads the sources of the packages, as it would load an installed package.
const config = `export default {
  test: { globals: true, testTimeout: 0, server: { deps: { external: [/packages/] } } },
}`

test('simulate finds the known bugs when it runs under Vitest', async t => {
  const project = mkdtempSync(join(tmpdir(), 'known-bugs-'))
  t.after(() => rmSync(project, { recursive: true, force: true }))
  writeFileSync(join(project, 'bugs.test.mjs'), suite)
  writeFileSync(join(project, 'vitest.config.mjs'), config)
  const args = [join(root, 'node_modules', 'vitest', 'vitest.mjs'), 'run']
  const lines = linesOf(await runProgram(process.execPath, args, { cwd: project, timeoutMs: 3_600_000 }))
  assert.match(lines.join('\n'), /20 passed/)
})
