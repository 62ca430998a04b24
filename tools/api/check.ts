// `npm run api`: compares the public API with its report in `api/`. `npm run api -- --update` writes the
// report. Everything in the report counts as released, so removing or narrowing a name fails with and without
// `--update`.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { publishedPackages, root, scope } from '../release/published.ts'
import { Types } from '../release/types.ts'
import { findBreaks } from './compatibility.ts'
import { type Report, reportDeclarations } from './declarations.ts'
import { compileReleasedPrograms } from './programs.ts'
import { findForbiddenExports, findRemovals, reportSurfaces } from './surfaces.ts'

const folder = join(root, 'api')

/**
 * In these packages, programs also use the classes that they only get as results. Elsewhere, those are the
 * parts of a server.
 */
const libraries = /-client$|-protocol$|^(kafkajs|streams|testing|platform|bytes)$/

function declarations(): Report {
  const packages = publishedPackages()
  const entries = packages.flatMap(one =>
    one.entries
      .filter(({ name, hasTypes }) => hasTypes && !name.startsWith('./internal'))
      .map(({ name, source }) => [scope + one.folder + name.slice(1), source] as const),
  )
  using types = new Types(packages)
  return reportDeclarations(types, new Map(entries), name => !libraries.test(name))
}

function fail(problem: string, details: readonly string[], fix: string): never {
  console.error(`${problem}\n\n${details.map(text => `- ${text}\n`).join('')}\nFix: ${fix}`)
  process.exit(1)
}

const { values } = parseArgs({ options: { update: { type: 'boolean' } } })
const released: Report = new Map(
  readdirSync(folder).map(file => [file, readFileSync(join(folder, file), 'utf8')]),
)
const surfaces = await reportSurfaces()
const current: Report = new Map([...declarations(), ...surfaces])
const changed = [...new Set([...released.keys(), ...current.keys()])].filter(
  file => released.get(file) !== current.get(file),
)

const keep = 'keep the released form beside the new one, and mark it @deprecated.'
const errors = compileReleasedPrograms()
if (errors.length > 0) fail('Example programs of a release no longer compile:', errors, keep)

if (changed.length > 0) {
  const breaks = [...findBreaks(released, current), ...findRemovals(released, surfaces)]
  if (breaks.length > 0) fail('These changes break programs that use a release:', breaks, keep)
  const forbidden = findForbiddenExports(released, current)
  if (forbidden.length > 0)
    fail(
      'Only the libraries that users import may get new exports:',
      forbidden,
      "export them from the package's `internal` entry point instead.",
    )
  if (!values.update)
    fail(
      'The public API differs from its report:',
      changed.map(file => `api/${file}`),
      'run `npm run api -- --update`, and review the difference.',
    )
  rmSync(folder, { recursive: true })
  mkdirSync(folder)
  for (const [file, text] of current) writeFileSync(join(folder, file), text)
}
console.log(
  changed.length === 0 ? 'The public API matches its report.' : `Updated in api/: ${changed.join(', ')}.`,
)
