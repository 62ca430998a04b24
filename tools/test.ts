// `npm test`: tests the main behaviour of every package. `npm test -- --help` shows how to choose others.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { resolve, sep } from 'node:path'
import { Command, Option } from 'commander'
import { installIfMissing } from '../examples/shared/install.ts'
import { batchesOf, divide } from './tests/batches.ts'
import { withLag } from './tests/environment.ts'
import { needsOwnReport, splitArguments } from './tests/node-flags.ts'
import { maxFilesInDetail, runInDetail, runWithSummary } from './tests/run-tests.ts'
import { isSimulation, type Tier, testFilesIn, tierOf, tiers } from './tests/tiers.ts'

const program = new Command('npm test --')
  .argument('[paths...]', 'test files, or folders to search for them (default: packages examples tools)')
  .option(
    '--quick',
    'only the unit tests outside the simulation folders, the house rules, and the linter on uncommitted files',
  )
  .addOption(
    new Option('--tier <names...>', 'the tiers to take from folders')
      .choices(Object.keys(tiers))
      .default(['unit', 'integration']),
  )
  .option('--except <paths...>', 'files or folders to leave out of the folders')
  .option('--lag', 'delay connections and stall processes at random: a test that fails then has a race')
  .allowUnknownOption()
  .addHelpText(
    'after',
    `\nOther flags go to \`node --test\`: --test-name-pattern, --watch, --experimental-test-coverage, --inspect-brk …\n\nTiers:\n${Object.entries(
      tiers,
    )
      .map(([name, about]) => `  ${name.padEnd(13)}${about}`)
      .join('\n')}`,
  )
  .parse()
const {
  quick,
  tier,
  except = [],
  lag,
} = program.opts<{ quick?: true; tier: Tier[]; except?: string[]; lag?: true }>()
const { flags, paths } = splitArguments(program.args)
if (paths.length === 0) paths.push('packages', 'examples', 'tools')

const missing = [...paths, ...except].filter(path => !existsSync(path))
if (missing.length > 0) program.error(`There is no file or folder ${missing.join(', ')}.`)
const wanted = quick ? ['unit'] : tier
const files = paths.flatMap(path => (statSync(path).isDirectory() ? chooseFilesIn(path) : [path]))
if (files.length === 0) program.error(`${paths.join(', ')} has no tests of the tier ${wanted.join(' or ')}.`)

const { unit = [], other = [] } = Object.groupBy(files, file => (tierOf(file) === 'unit' ? 'unit' : 'other'))
const isLight = other.every(file => ['integration', 'thorough'].includes(tierOf(file)))
// Commands start faster from bundles. A few files do not repay the seconds that bundling takes after an edit.
if (other.length > (isLight ? 10 : maxFilesInDetail))
  execFileSync(process.execPath, ['tools/setup.mjs'], { stdio: 'inherit' })
// The slow test of this example would install the examples' packages itself, and a test that started meanwhile
// would import half of a package.
if (files.some(file => /microservices.*\.slow\.test\.ts$/.test(file))) installIfMissing('fastify')

// A test with one server waits about half of its time. Browsers, installations and whole clusters need a core
// each.
const concurrency = availableParallelism() * (isLight ? 2 : 1)
const env = lag ? withLag : {}
// A slow test shares a process only if it runs in simulated time, because the others may measure or stall their process.
const { batched = [], single = [] } = Object.groupBy(other, file =>
  isLight || isSimulation(file) ? 'batched' : 'single',
)
const batches = [
  ...batchesOf(batched, file => readFileSync(file, 'utf8')),
  ...single.map(file => ({ files: [file], isShared: false })),
]
const otherRuns = batches.map(batch => ({
  flags: [batch.isShared ? '--test-isolation=none' : '--test-concurrency=1', ...flags],
  files: batch.files,
  env,
}))
// In a single process, the unit tests would outlast all others, and leave cores idle.
const simulations = unit.filter(isSimulation)
const plainUnits = unit.filter(file => !isSimulation(file))
const unitShares = [...divide(plainUnits, Math.min(availableParallelism(), 4)), simulations]
// Unit tests use no real time, so lag would change nothing.
const unitRuns = unitShares.map(share => ({ flags: ['--test-isolation=none', ...flags], files: share }))
const runs = [...unitRuns, ...otherRuns].filter(run => run.files.length > 0)

const lintCode = quick ? lintUncommitted() : 0
const code =
  files.length <= maxFilesInDetail || flags.some(needsOwnReport)
    ? await runInDetail({ flags: [`--test-concurrency=${concurrency}`, ...flags], files, env })
    : await runWithSummary(runs, isLight ? concurrency + 1 : concurrency)
process.exitCode = Math.max(lintCode, code)

function chooseFilesIn(folder: string): string[] {
  const inTier = testFilesIn(folder).filter(file => wanted.includes(tierOf(file)) && !isExcepted(file))
  // Simulated clusters take half of the unit tests' time, so a quick run includes them only on request.
  return quick && !isSimulation(folder) ? inTier.filter(file => !isSimulation(file)) : inTier
}

function isExcepted(file: string): boolean {
  return except.some(path => `${resolve(file)}${sep}`.startsWith(`${resolve(path)}${sep}`))
}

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
