// The table of the long checks, `.ci/parts.md`, and the choice of the part that runs next.

export interface Row {
  readonly part: string
  /** The commit on which the part last ran, or was last found to lack a prerequisite. */
  readonly commit: string | null
  /** `passed`, `failed`, `not run`, or `needs` with the missing prerequisites. */
  readonly result: string
  readonly minutes: number | null
}

const head = `# The long checks

Each row shows the last run of one part of \`.ci/run --all\`. \`npm run parts\` runs the parts and writes this table. A part that has not
passed on a recent commit proves nothing about today's code. [ARCHITECTURE.md](../ARCHITECTURE.md#where-promises-are-tested) says which
promise rests on which test. The minutes of a part include the time that it lost to other parts beside it.

| part | commit | result | minutes |
|---|---|---|---:|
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
    const [, , commit, result = 'not run', minutes] = lines.find(cells => cells[1] === part) ?? []
    return { part, commit: commit || null, result, minutes: minutes ? Number(minutes) : null }
  })
}

export function tableOf(rows: readonly Row[]): string {
  const lines = rows.map(({ part, commit, result, minutes }) => {
    const cells = [part, commit ?? '', result.replace(/[|\s]+/g, ' '), minutes ?? '']
    return `| ${cells.join(' | ')} |\n`
  })
  return head + lines.join('')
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
