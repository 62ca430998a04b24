// `npm test`: runs the tests that need nothing but Node. `npm test -- --help` shows how to choose others.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, statSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { Command, Option } from 'commander'
import { runTests, withLag } from './tests/run-tests.ts'
import { type Tier, testFilesIn, tierOf, tiers } from './tests/tiers.ts'

const program = new Command('npm test --')
  .argument('[paths...]', 'test files, or folders to search for them', ['packages', 'examples', 'tools'])
  .option('--quick', 'only the unit tests and the house rules, and the linter on uncommitted files')
  .addOption(
    new Option('--tier <names...>', 'the tiers to take from folders')
      .choices(Object.keys(tiers))
      .default(['unit', 'integration']),
  )
  .option('--lag', 'delay connections and stall processes at random: a test that fails then has a race')
  .addHelpText(
    'after',
    `\nTiers:\n${Object.entries(tiers)
      .map(([name, about]) => `  ${name.padEnd(13)}${about}`)
      .join('\n')}`,
  )
  .parse()
const { quick, tier, lag } = program.opts<{ quick?: true; tier: Tier[]; lag?: true }>()
const paths: string[] = program.processedArgs[0]

const missing = paths.filter(path => !existsSync(path))
if (missing.length > 0) program.error(`There is no file or folder ${missing.join(', ')}.`)
const wanted = quick ? ['unit'] : tier
const files = paths.flatMap(path =>
  statSync(path).isDirectory() ? testFilesIn(path).filter(file => wanted.includes(tierOf(file))) : [path],
)
if (files.length === 0) program.error(`${paths.join(', ')} has no tests of the tier ${wanted.join(' or ')}.`)

const { unit = [], other = [] } = Object.groupBy(files, file => (tierOf(file) === 'unit' ? 'unit' : 'other'))
const codes: number[] = []
if (quick) codes.push(lintUncommitted())
// Unit tests use no real time, so lag would change nothing.
if (unit.length > 0) codes.push(await runTests(['--test-isolation=none'], unit))
if (other.length > 0) {
  // Commands start faster from bundles. A few files do not repay the seconds that bundling takes after an edit.
  if (other.length > 10 || other.some(file => tierOf(file) !== 'integration'))
    execFileSync(process.execPath, ['tools/setup.mjs'], { stdio: 'inherit' })
  // A test with one server waits about half of its time. Browsers, installations and whole clusters need a core each.
  const concurrency = availableParallelism() * (other.every(file => tierOf(file) === 'integration') ? 2 : 1)
  codes.push(
    await runTests([`--test-concurrency=${concurrency}`], other, lag ? withLag(process.env) : process.env),
  )
}
process.exitCode = Math.max(...codes)

function lintUncommitted(): number {
  const list = (...args: string[]) => execFileSync('git', args, { encoding: 'utf8' }).split('\0')
  const changed = [
    ...list('diff', '-z', '--name-only', 'HEAD'),
    ...list('ls-files', '-z', '--others', '--exclude-standard'),
  ].filter(existsSync)
  if (changed.length === 0) return 0
  const biome = 'node_modules/@biomejs/biome/bin/biome'
  return (
    spawnSync(
      process.execPath,
      [biome, 'check', '--no-errors-on-unmatched', '--files-ignore-unknown=true', ...changed],
      { stdio: 'inherit' },
    ).status ?? 1
  )
}
