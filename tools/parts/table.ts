// The table of the long checks, `.ci/parts.md`, and the choice of the part that runs next.
import { execFileSync } from 'node:child_process'
import { readFileSync, renameSync, writeFileSync } from 'node:fs'

export const tableFile = '.ci/parts.md'

export interface Row {
  readonly part: string
  /** The commit on which the part last ran, or was last found to lack a prerequisite. */
  readonly commit: string | null
  /** `passed`, `failed`, `not run`, or `needs` with the missing prerequisites. */
  readonly result: string
  readonly minutes: number | null
  /** The number of tests that the last run has skipped. */
  readonly skipped: number | null
  /** For a simulation: the number of fresh seeds that have passed since the last one that failed. */
  readonly freshSeeds: number | null
  /** For a simulation: the last fresh seed that failed, and the commit on which it did. */
  readonly failedSeed: string | null
}

const head = `# The long checks

Each row shows the last run of one part of \`.ci/run --all\`. In a clone, \`npm run parts\` runs the parts and writes this table. A part
that has not passed on a recent commit proves nothing about today's code. [promises.md](promises.md) says which
promise rests on which test. The minutes of a part include the time that it lost to other parts beside it.

For a simulation, *fresh seeds* counts the random seeds that have passed since the last one that failed, over all commits since.
\`npm run sim -- SYSTEM --save\` continues that search. An empty cell means that nothing has been recorded.

| part | commit | result | minutes | skipped tests | fresh seeds | last failed seed |
|---|---|---|---:|---:|---:|---|
`

/**
 * These parts leave a core idle for much of their time, and pass on a busy machine. All others run alone: they
 * use every core, or they judge timings.
 */
const sharingParts = new Set([
  'interop-administration',
  'interop-buckets',
  'interop-clients',
  'interop-containers',
  'interop-gitops',
  'interop-helm',
  'interop-incidents',
  'interop-judges',
  'interop-kubernetes',
  'interop-libraries',
  'interop-logs',
  'interop-monitoring',
  'interop-resizing',
  'interop-security',
  'interop-storage',
  'interop-streams',
  'interop-watch',
  'interop-zookeeper',
])

export function canShareMachine(part: string): boolean {
  return sharingParts.has(part)
}

/** Returns a row for each of `parts`, whether or not the table has one. */
export function rowsIn(table: string, parts: readonly string[]): Row[] {
  const lines = table.split('\n').map(line => line.split('|').map(cell => cell.trim()))
  return parts.map(part => {
    const [, , commit, result = 'not run', minutes, skipped, freshSeeds, failedSeed] =
      lines.find(cells => cells[1] === part) ?? []
    return {
      part,
      commit: commit || null,
      result,
      minutes: numberIn(minutes),
      skipped: numberIn(skipped),
      freshSeeds: numberIn(freshSeeds),
      failedSeed: failedSeed || null,
    }
  })
}

function numberIn(cell: string | undefined): number | null {
  return cell ? Number(cell) : null
}

export function tableOf(rows: readonly Row[]): string {
  const lines = rows.map(({ part, commit, result, minutes, skipped, freshSeeds, failedSeed }) => {
    const cells = [part, commit, result.replace(/[|\s]+/g, ' '), minutes, skipped, freshSeeds, failedSeed]
    return `| ${cells.join(' | ')} |\n`
  })
  return head + lines.join('')
}

/** Changes one row of the file. It is read again each time, because a search may write it while parts run. */
export function updateRow(parts: readonly string[], part: string, change: (row: Row) => Partial<Row>): void {
  const rows = rowsIn(readFileSync(tableFile, 'utf8'), parts)
  // A search saves after each seed, and may be killed at any moment.
  const next = `${tableFile}.${process.pid}.tmp`
  writeFileSync(next, tableOf(rows.map(row => (row.part === part ? { ...row, ...change(row) } : row))))
  renameSync(next, tableFile)
}

export function listParts(): string[] {
  return outputOf('.ci/run', '--parts').split('\n')
}

/** Returns the commit that describes a run; null if there are uncommitted changes besides the results of runs. */
export function cleanCommit(): string | null {
  const results = [tableFile, 'tools/planted-seeds.json']
  const changes = outputOf('git', 'status', '--porcelain', '--', '.', ...results.map(file => `:!${file}`))
  return changes === '' ? outputOf('git', 'rev-parse', '--short=8', 'HEAD') : null
}

function outputOf(command: string, ...args: string[]): string {
  return execFileSync(command, args, { encoding: 'utf8' }).trim()
}

/**
 * Returns the parts that have not passed on the present commit, beginning with those that have gone longest without a
 * run. `ageOf` counts the commits since a run. Of equally old parts, those that can share the machine come first, and then the shorter ones.
 */
export function dueParts(rows: readonly Row[], ageOf: (commit: string) => number): Row[] {
  const never = Number.MAX_SAFE_INTEGER
  return rows
    .map(row => ({ row, age: row.commit === null ? never : Math.min(never, ageOf(row.commit)) }))
    .filter(({ row, age }) => age > 0 || row.result !== 'passed')
    .sort(
      (a, b) =>
        b.age - a.age ||
        Number(canShareMachine(b.row.part)) - Number(canShareMachine(a.row.part)) ||
        (a.row.minutes ?? 0) - (b.row.minutes ?? 0),
    )
    .map(({ row }) => row)
}
