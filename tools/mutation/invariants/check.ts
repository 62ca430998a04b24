import { readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { runTests } from '../run-tests.ts'
import { breaches } from './index.ts'

const timeoutMs = 300_000

/**
 * Breaks each invariant of the modules whose paths contain one of `words`, or of all modules, and returns
 * whether the tests have noticed every breach.
 */
export async function checkInvariants(words: readonly string[]): Promise<boolean> {
  const chosen = breaches.filter(({ file }) => words.length === 0 || words.some(word => file.includes(word)))
  const passing = new Set<string>()
  let caught = 0
  for (const { file, right, wrong, test, title } of chosen) {
    // A test that depends on its neighbours fails when it runs alone, and would seem to catch any breach.
    const name = `${test}: ${title}`
    if (!passing.has(name) && (await runTests(test, null, timeoutMs, title)) !== 'survived') {
      console.log(`fails without a breach: ${name}`)
      continue
    }
    passing.add(name)
    const source = readFileSync(`packages/${file}`, 'utf8').replace(right, () => wrong)
    // This throws for a syntax error, which would fail any test.
    stripTypeScriptTypes(source)
    const outcome = await runTests(test, { file, right, wrong }, timeoutMs, title)
    if (outcome === 'killed') caught++
    else console.log(`${outcome}: ${file}: ${right} → ${wrong || 'nothing'}`)
  }
  console.log(`The tests have caught ${caught} of ${chosen.length} breaches of invariants.`)
  return caught > 0 && caught === chosen.length
}
