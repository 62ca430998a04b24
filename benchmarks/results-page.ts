// Reads and writes results.md. New measurements replace the rows of the same name, and the summary follows
// from the rows.
import { defaultWarmUpSeconds } from './options.ts'
import { defaultLimits, minComparedRounds } from './rounds.ts'
import { peers, titleOf } from './sides.ts'

/** A row of a table, by the titles of its columns. */
export type Cells = Readonly<Record<string, string>>

/** The title of the column with Vivarium's ratio to another side. */
export function ratioTitleOf(side: string): string {
  return `ratio to ${titleOf(side)}`
}

/** The rows of the summary, which the README shows too. The row with the worst ratio is always added. */
const headlines: Readonly<Record<string, string>> = {
  'one server: reads, pipelined': 'ZooKeeper reads, one server',
  'three servers: writes through the leader, pipelined': 'ZooKeeper writes, three servers',
  'three brokers, acks=all, 16 KB batches': 'Kafka writes, three brokers, `acks=all`, 16 KB batches',
  'three brokers, 100 partitions, fsync on': 'the same on 100 partitions, with fsync on every replica',
  'produce, 1 MB batches': 'Kafka writes, one broker, 1 MB batches',
  'fetch, 64 KB': 'Kafka fetches of 64 KB',
  'fetch, 1 MB': 'Kafka fetches of 1 MB',
  'fan-out to 10 groups, 100 partitions: highest rate within 100 ms':
    'records for each of 10 consumer groups, within 100 ms',
  'memory after the load (PSS), three brokers': 'memory of three brokers after load',
  'failover, kill -9 of a broker: longest write, Java': 'stall of writes after `kill -9` of a broker',
}

/** Whether the summary shows a row of this workload. */
export function isHeadline(workload: string): boolean {
  return Object.keys(headlines).some(row => row === workload || row.startsWith(`${workload}: `))
}

/** The suite `kafka` has several sections. The first pattern that matches a workload names its section. */
const kafkaSections: readonly (readonly [RegExp, string])[] = [
  [/^failover/, 'failover'],
  [/^transactions|^commit/, 'transactions'],
  [/three brokers/, 'replication'],
  [/^produce|one broker/, 'produce'],
  [/^fetch|^cold|^lone/, 'fetch'],
  [/^/, 'application loads'],
]

interface Run {
  readonly suite: string
  /** The commit and the machine. */
  readonly origin: string
  readonly rows: readonly Cells[]
}

/**
 * Returns the page with the rows of one run. Rows of another commit or machine are dropped. `methods` has
 * the title and the introduction of every section, in order.
 */
export function withResults(page: string, methods: Readonly<Record<string, string>>, run: Run): string {
  const sections = sectionsOf(page.includes(run.origin) ? page : '')
  for (const [title, rows] of Map.groupBy(run.rows, ({ workload }) => sectionOf(run.suite, workload!))) {
    if (!(title in methods)) throw new Error(`results.md has no section '${title}'`)
    const merged = new Map([...(sections.get(title) ?? []), ...rows].map(row => [row.workload, row]))
    sections.set(title, [...merged.values()])
  }
  const body = Object.entries(methods).map(([title, method]) => {
    const rows = sections.get(title) ?? []
    return `## ${title}\n\n${method}\n\n${rows.length === 0 ? 'Not measured for this commit.' : tableOf(rows)}`
  })
  return `# Benchmarks

${summaryOf([...sections.values()].flat())}

All figures come from ${run.origin}.

**Reading the tables**

- "Apache" is ZooKeeper 3.9, or Kafka 3.9 with one ZooKeeper server. "Kafka 4" runs with one KRaft controller, and is measured only for the
  Kafka workloads in the summary above. The CPU time and memory of a Kafka cluster include its ZooKeeper server or KRaft controller.
- A ratio is Vivarium's value divided by the other system's value. Parentheses give the 95 % confidence interval.
- A ratio is marked as a tie if its interval includes 1, and as a loss if the whole interval favours the other system.
- The summary shows losses in bold, and always ends with Vivarium's worst result against Apache's software.

**Method**

- A workload is measured in rounds. In each round, the systems run one after another, and their order changes from round to round. The load
  generators run on the same machine as the servers.
- Each value is the geometric mean of the rounds. Confidence intervals come from Student's t-distribution, applied to the logarithms of the
  per-round ratios. An interval covers only the noise within one run, so separate runs can differ by more.
- The benchmark adds rounds until all intervals of a workload are within ±${defaultLimits.precision * 100} %, or until a time limit is reached. The default limit is ${defaultLimits.seconds} s
  (twice that for the Idle suite), but every comparison gets at least ${minComparedRounds} rounds. Rows may have been measured with different limits.
- ZooKeeper and Kafka workloads begin with a warm-up. The warm-up ends when the CPU time per request is steady and the JIT compilers use
  less than 5 % of the JVMs' CPU time. It lasts at most ${defaultWarmUpSeconds} s, so a JVM may not always reach its full speed. Failover workloads have no warm-up.
- All systems use TLS 1.3 with the cipher TLS_AES_256_GCM_SHA384 in the TLS rows.

**Repeating the measurements**

- \`npm run bench -- --published --save\` measures all rows on this page, and updates the page.
- \`npm run bench -- SUITE\` runs one whole suite, such as \`kafka\`. A suite has more rows than this page shows, and the descriptions below also
  cover some of those rows. \`--help\` lists all suites.
- \`--only TEXT\` selects the workloads whose names contain the text. \`--seconds COUNT\` sets the time limit; more time gives narrower intervals.

${body.join('\n\n')}
`
}

function sectionOf(suite: string, workload: string): string {
  return suite === 'Kafka' ? `Kafka: ${kafkaSections.find(([pattern]) => pattern.test(workload))![1]}` : suite
}

/** The rows of each section, by its title. */
function sectionsOf(page: string): Map<string, Cells[]> {
  const sections = page.split(/^## /m).slice(1)
  return new Map(
    sections.map(text => {
      const [title, ...lines] = text.split('\n')
      const [columns, ...rows] = lines
        .filter(line => line.startsWith('| '))
        .map(line => line.slice(2, -2).split(' | '))
      return [title!, rows.map(row => Object.fromEntries(row.map((cell, i) => [columns![i], cell])))]
    }),
  )
}

function summaryOf(all: readonly Cells[]): string {
  const isLoss = (cell: string) => cell.endsWith(' loss')
  const ratios = all.flatMap(row =>
    peers
      .map(peer => row[ratioTitleOf(peer)] ?? '')
      .filter(cell => cell !== '')
      .map(cell => ({
        row,
        cell,
        advantage: Number.parseFloat(cell) ** (row['better is'] === 'more' ? 1 : -1),
      })),
  )
  const worstFirst = ratios.toSorted((a, b) => a.advantage - b.advantage)
  const worst = (worstFirst.find(({ cell }) => isLoss(cell)) ?? worstFirst[0])?.row
  const chosen = Object.keys(headlines).flatMap(name =>
    all.filter(row => row.workload === name && row !== worst),
  )
  return tableOf(
    (worst === undefined ? chosen : [...chosen, worst]).map(row => ({
      ...Object.fromEntries(
        Object.entries(row).map(([title, cell]) => [title, isLoss(cell) ? `**${cell}**` : cell]),
      ),
      workload: headlines[row.workload!] ?? row.workload!,
    })),
  )
}

function tableOf(rows: readonly Cells[]): string {
  const [first, last] = [
    ['workload', 'unit'],
    ['rounds', 'better is'],
  ]
  const filled = [...new Set(rows.flatMap(Object.keys))].filter(name => rows.some(row => row[name]))
  const columns = [...new Set([...first, ...filled.filter(name => !last.includes(name)), ...last])]
  const isText = (name: string) => ['workload', 'unit', 'better is'].includes(name)
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`
  return [
    line(columns),
    `|${columns.map(name => (isText(name) ? '---' : '---:')).join('|')}|`,
    ...rows.map(row => line(columns.map(name => row[name] ?? ''))),
  ].join('\n')
}
