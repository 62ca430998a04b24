import { readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { runTests } from '../run-tests.ts'
import { breaches } from './index.ts'

type Breach = (typeof breaches)[number]

const timeoutMs = 300_000

/**
 * Breaks each invariant of the modules whose paths contain one of `words`, or of all modules, and returns
 * whether the tests have noticed every breach. With `isQuick`, it tries only the breaches that a unit test
 * must notice.
 */
export async function checkInvariants(words: readonly string[], { isQuick = false } = {}): Promise<boolean> {
  const chosen = breaches
    .filter(({ file }) => words.length === 0 || words.some(word => file.includes(word)))
    .filter(({ test }) => !isQuick || test.endsWith('.unit.test.ts'))
  let caught = 0
  for (const [name, ofTest] of Map.groupBy(chosen, ({ test, title }) => `${test}: ${title}`)) {
    const startedMs = performance.now()
    const count = await countCaught(ofTest)
    caught += count
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1)
    console.log(`${count === ofTest.length ? '✔' : '✖ Error:'} ${seconds.padStart(5)} s  ${name}`)
  }
  console.log(`The tests have caught ${caught} of ${chosen.length} breaches of invariants.`)
  return caught > 0 && caught === chosen.length
}

/** Returns how many of these breaches are noticed by their common test. */
async function countCaught(ofTest: readonly Breach[]): Promise<number> {
  const { test, title } = ofTest[0]!
  // A test that depends on its neighbours fails when it runs alone, and would seem to catch any breach.
  if ((await runTests(test, null, timeoutMs, title)) !== 'survived') {
    console.log(`fails without a breach: ${test}: ${title}`)
    return 0
  }
  let caught = 0
  for (const { file, right, wrong } of ofTest) {
    const source = readFileSync(`packages/${file}`, 'utf8').replace(right, () => wrong)
    // This throws for a syntax error, which would fail any test.
    stripTypeScriptTypes(source)
    const outcome = await runTests(test, { file, right, wrong }, timeoutMs, title)
    if (outcome === 'killed') caught++
    else console.log(`${outcome}: ${file}: ${right} → ${wrong || 'nothing'}`)
  }
  return caught
}
