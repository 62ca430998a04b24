// `npm run mutate -- [AREA …] [--count N] [--seed TEXT]`: mutation testing. Stryker generates the mutants,
// and this runs the nearest tests on a random sample of N in each area. Stryker's own runner cannot sample,
// and all mutants would take hours. A survivor runs every stage of its area's tests; `--stages N` runs only the
// first N stages, which are the fastest.
// `npm run mutate -- invariants [--quick] [MODULE …]` applies the hand-written mutants of `invariants/` instead.
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { relative } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { fetchPeer, program } from '../interop/peers.ts'
import { areas } from './areas.ts'
import { checkInvariants } from './invariants/check.ts'
import { filesOf, type Outcome, runTests } from './run-tests.ts'

interface Mutant {
  id: string
  fileName: string
  replacement: string
  mutatorName: string
  /** Lines and columns count from 0. */
  location: Record<'start' | 'end', { line: number; column: number }>
}

const usage = `Usage: npm run mutate -- [${Object.keys(areas).join(' | ')}] [--count N] [--seed TEXT] [--stages N]
       npm run mutate -- invariants [--quick] [MODULE ...]`

function readArguments() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        count: { type: 'string', default: '15' },
        seed: { type: 'string', default: `${Date.now()}` },
        stages: { type: 'string', default: 'Infinity' },
        quick: { type: 'boolean', default: false },
        help: { type: 'boolean' },
      },
    })
  } catch (error) {
    console.error(`${(error as Error).message}\n${usage}`)
    process.exit(2)
  }
}

const { positionals, values } = readArguments()
if (values.help) {
  console.log(usage)
  process.exit(0)
}
if (positionals[0] === 'invariants')
  process.exit((await checkInvariants(positionals.slice(1), { isQuick: values.quick })) ? 0 : 1)
const [count, maxStages] = [Number(values.count), Number(values.stages)]
if (!positionals.every(name => Object.hasOwn(areas, name)) || !(count > 0 && maxStages >= 1)) {
  console.error(usage)
  process.exit(2)
}
const problem = await fetchPeer('stryker')
if (problem !== null) throw new Error(`Cannot install Stryker: ${problem}`)
const stryker = program('stryker', 'node_modules/@stryker-mutator/instrumenter/dist/src/index.js')
const { Instrumenter } = await import(pathToFileURL(stryker).href)

for (const name of positionals.length > 0 ? positionals : Object.keys(areas)) {
  const { sources, tests } = areas[name]!
  const stages = []
  for (const pattern of tests.slice(0, maxStages)) {
    const startMs = performance.now()
    if ((await runTests(pattern, null, 600_000)) !== 'survived')
      throw new Error(`${pattern} fails without a mutant`)
    stages.push({ pattern, timeoutMs: 4 * Math.ceil(performance.now() - startMs) + 10_000 })
  }
  const all = await mutantsIn(sources.flatMap(filesOf))
  const rankOf = ({ id }: Mutant) => hash('sha1', `${values.seed} ${id}`)
  const counts: Record<Outcome, number> = { killed: 0, 'timed out': 0, survived: 0 }
  for (const mutant of all.toSorted((a, b) => (rankOf(a) < rankOf(b) ? -1 : 1)).slice(0, count)) {
    const { title, ...bug } = apply(mutant)
    let outcome: Outcome = 'survived'
    for (const { pattern, timeoutMs } of stages)
      if (outcome === 'survived') outcome = await runTests(pattern, bug, timeoutMs)
    counts[outcome]++
    if (outcome !== 'killed') console.log(`${outcome}: ${title}`)
  }
  console.log(`${name}, seed ${values.seed}, sampled from ${all.length} mutants:`, counts)
}

async function mutantsIn(paths: readonly string[]): Promise<Mutant[]> {
  const silent = { debug() {}, info() {}, warn: console.warn, isDebugEnabled: () => false }
  const files = paths.map(name => ({ name, content: readFileSync(name, 'utf8'), mutate: true }))
  const options = { plugins: null, excludedMutations: [], ignorers: [] }
  return (await new Instrumenter(silent).instrument(files, options)).mutants
}

function apply({ fileName, location: { start, end }, replacement, mutatorName }: Mutant) {
  const text = readFileSync(fileName, 'utf8')
  const [from, to] = [start, end].map(
    ({ line, column }) => text.split('\n', line).join('').length + line + column,
  )
  const brief = (code: string) => code.replace(/\s+/g, ' ').slice(0, 100)
  // Without parentheses, the new operator could bind differently, or be a syntax error beside `??`.
  const code = mutatorName === 'LogicalOperator' ? `(${replacement})` : replacement
  return {
    file: relative('packages', fileName),
    right: text,
    wrong: text.slice(0, from) + code + text.slice(to),
    title: `${fileName}:${start.line + 1}:${start.column + 1}: ${brief(text.slice(from, to))} → ${brief(replacement)}`,
  }
}
