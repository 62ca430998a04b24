// Reads and writes results.md. New measurements replace the rows of the same name, and the summary follows
// from the rows.
import { defaultWarmUpSeconds } from './options.ts'
import { defaultLimits, minComparedRounds } from './rounds.ts'
import { bareCost, plainCopy, plainDisk, titleOf } from './sides.ts'

/** A row of a table, by the titles of its columns. */
export type Cells = Readonly<Record<string, string>>

/** The title of the column with Vivarium's ratio to another side. */
export function ratioTitleOf(side: string): string {
  return ratioPrefix + titleOf(side)
}

/** The rows of the summary, which the README shows too. The worst results are always added. */
const headlines: Readonly<Record<string, string>> = {
  'one server: reads, pipelined': 'ZooKeeper reads, one server',
  'three servers: writes through the leader, pipelined': 'ZooKeeper writes, three servers',
  'produce, 1 MB batches': 'Kafka writes, one broker, a burst that fits into memory',
  'produce, 1 MB batches, until the disk has them': 'Kafka writes, one broker, until the disk has them',
  'production path': 'three brokers, TLS, zstd, 100 partitions, from producer to consumer',
  'production path at 5,000 records/s: median':
    'median latency of three brokers, with TLS, at 5,000 records/s',
  'memory after the load (PSS), three brokers': 'memory of three brokers after load',
  'failover, kill -9 of a broker: longest write, Java': 'stall of writes after `kill -9` of a broker',
  'count by key and minute, exactly once': 'a stream application that counts, exactly once',
}

/** The names under which the summary shows other rows, if they have the worst ratio. */
const fullNames: Readonly<Record<string, string>> = {
  'three servers: one write at a time, 99th percentile': 'ZooKeeper writes, one at a time, 99th percentile',
  'commit at 200 transactions/s, median': 'median latency of a commit, at 200 transactions/s',
  'one producer, one partition': 'our producer, one partition, 100 ms away',
  'produce, 10,000 lines': '`vivarium produce` of 10,000 lines, mostly start-up',
  'produce, 10,000 lines: memory': 'memory of `vivarium produce` for 10,000 lines',
  'consume, 10,000 lines': '`vivarium consume` of 10,000 records, mostly start-up',
  'produce, 1,000,000 lines: memory': 'memory of `vivarium produce`',
  'write 1000 bytes, 100 records a call, TLS and zstd':
    'CPU time of our client for a record, with TLS and zstd',
  backlog: 'parsing and shipping a backlog of log lines',
  'backlog: CPU': 'CPU time for parsing and shipping a log line',
}

/** The workloads that Kafka 4 runs too. */
const mainWorkloads = [
  'three brokers, 100 partitions, fsync on',
  'produce, 1 MB batches',
  'fetch, 64 KB',
  'fetch, 1 MB',
  'failover, kill -9 of a broker',
]

export function isMainWorkload(workload: string): boolean {
  return mainWorkloads.includes(workload)
}

/** A win is published only if its interval ends within this factor of the estimate. */
const widestInterval = 1.5
const ratioPrefix = 'ratio to '
const originPrefix = 'Measured with '
const usualOriginPrefix = 'Unless a section says otherwise, it was measured with '

/** The suite `kafka` has several sections. The first pattern that matches a workload names its section. */
const kafkaSections: readonly (readonly [RegExp, string])[] = [
  [/^failover/, 'failover'],
  [/^transactions|^commit/, 'transactions'],
  [/three brokers/, 'replication'],
  [/^produce\b|one broker/, 'produce'],
  [/^fetch|^cold/, 'fetch'],
  [/^/, 'production path'],
]

interface Section {
  /** The commit and the machine. */
  readonly origin: string
  readonly rows: readonly Cells[]
}

interface Run extends Section {
  readonly suite: string
  /** The sides that were still warming up. */
  readonly coldSides?: readonly string[]
}

/**
 * Returns the page with the rows of one run. In the sections of these rows, the rows of another commit or
 * machine are dropped. `methods` has the title and the introduction of every section, in order.
 */
export function withResults(page: string, methods: Readonly<Record<string, string>>, run: Run): string {
  const { suite, origin, coldSides = [] } = run
  const sections = sectionsOf(page)
  for (const [title, rows] of Map.groupBy(run.rows, ({ workload }) => sectionOf(suite, workload!))) {
    if (!(title in methods)) throw new Error(`results.md has no section '${title}'`)
    const earlier = sections.get(title)
    const all = [
      ...(earlier?.origin === origin ? earlier.rows : []),
      ...rows.map(row => fair(row, coldSides)),
    ]
    sections.set(title, { origin, rows: [...new Map(all.map(row => [row.workload, row])).values()] })
  }
  const usualOrigin = usualOriginOf([...sections.values()])
  const body = Object.entries(methods).map(
    ([title, method]) => `## ${title}\n\n${method}\n\n${figuresOf(sections.get(title), usualOrigin)}`,
  )
  return `# Benchmarks

${summaryOf([...sections.values()].flatMap(({ rows }) => rows))}

${usualOriginPrefix}${usualOrigin}.

**Reading the tables**

- "Apache" is ZooKeeper 3.9, or Kafka 3.9 with one ZooKeeper server. "Kafka 4" runs with one KRaft controller, and is measured only for the
  main Kafka workloads. The CPU time and memory of a Kafka cluster include its ZooKeeper server or KRaft controller.
- Both sides have their default settings. So **Vivarium's brokers sync each write before they acknowledge it, and Apache's do not**. In rows
  with "fsync on", both sync, and in rows with "fsync off", neither does.
- A ratio is Vivarium's value divided by the other system's value. Parentheses give the 95 % confidence interval.
- A ratio is marked as a tie if its interval includes 1, and as a loss if the whole interval favours the other system.
- A ratio that favours Vivarium is left out if the other system was still warming up ("not warm"), and so is a win whose interval reaches
  beyond ${widestInterval} times the estimate ("too noisy"). A ratio that favours the other system is never left out.
- The summary shows losses in bold, and ends with the worst loss against Apache and the worst result of all.

**Method**

- A workload is measured in rounds. In each round, the systems run one after another, and their order changes from round to round. The load
  generators run on the same machine as the servers. Between the turns of Kafka brokers, the page cache is written to disk, and nobody is
  charged for that time.
- Each value is the geometric mean of the rounds. Confidence intervals come from Student's t-distribution, applied to the logarithms of the
  per-round ratios. An interval covers only the noise within one run, so separate runs can differ by more.
- The benchmark adds rounds until all intervals of a workload are within ±${defaultLimits.precision * 100} %, or until a time limit is reached. The default limit is ${defaultLimits.seconds} s
  (twice that for the Idle suite), but every comparison gets at least ${minComparedRounds} rounds. Rows may have been measured with different limits.
- ZooKeeper and Kafka workloads begin with a warm-up. The warm-up ends when the CPU time per request is steady and the JIT compilers use
  less than 5 % of the JVMs' CPU time. It lasts at most ${defaultWarmUpSeconds} s. Failover workloads have no warm-up.
- All systems use TLS 1.3 with the cipher TLS_AES_256_GCM_SHA384 in the TLS rows.

**Repeating the measurements**

- In a clone, \`npm run bench -- --published --save\` measures all rows on this page, and updates the page. With a suite or \`--only\`, it replaces
  only the sections that it measures.
- \`npm run bench -- SUITE\` runs one whole suite, such as \`kafka\`. A suite has more rows than this page shows. \`--help\` lists all suites.
- \`--only TEXT\` selects the workloads whose names contain the text. \`--seconds COUNT\` sets the time limit; more time gives narrower intervals.

${body.join('\n\n')}
`
}

/** The commit and the machine of most sections, which the page names only once. */
function usualOriginOf(sections: readonly Section[]): string {
  const measured = sections.filter(({ rows }) => rows.length > 0)
  const byOrigin = [...Map.groupBy(measured, ({ origin }) => origin)]
  return byOrigin.sort(([, a], [, b]) => b.length - a.length)[0]![0]
}

function figuresOf(section: Section | undefined, usualOrigin: string): string {
  if (!section?.rows.length) return 'No figures are published.'
  const table = tableOf(section.rows)
  return section.origin === usualOrigin ? table : `${table}\n\n${originPrefix}${section.origin}.`
}

function sectionOf(suite: string, workload: string): string {
  return suite === 'Kafka' ? `Kafka: ${kafkaSections.find(([pattern]) => pattern.test(workload))![1]}` : suite
}

/** The sections of the page, by their titles. */
function sectionsOf(page: string): Map<string, Section> {
  const [head, ...sections] = page.split(/^## /m)
  const usualOrigin = sentenceAfter(usualOriginPrefix, head!)
  return new Map(
    sections.map(text => {
      const [title, ...lines] = text.split('\n')
      const [columns, ...cells] = lines
        .filter(line => line.startsWith('| '))
        .map(line => line.slice(2, -2).split(' | '))
      const rows = cells.map(row => Object.fromEntries(row.map((cell, i) => [columns![i], cell])))
      return [title!, { origin: sentenceAfter(originPrefix, text) ?? usualOrigin ?? '', rows }]
    }),
  )
}

/** Returns the rest of the line that begins with `prefix`, without its full stop. */
function sentenceAfter(prefix: string, text: string): string | undefined {
  const line = text.split('\n').findLast(line => line.startsWith(prefix))
  return line?.slice(prefix.length, -1)
}

/** The ratios that a row shows. An `advantage` above 1 favours Vivarium. */
function ratiosOf(row: Cells) {
  return Object.entries(row)
    .filter(([title, cell]) => title.startsWith(ratioPrefix) && /^\d/.test(cell))
    .map(([title, cell]) => {
      const [value, , high = Number.POSITIVE_INFINITY] = cell.match(/[\d.]+/g)!.map(Number)
      const advantage = value! ** (row['better is'] === 'more' ? 1 : -1)
      return { row, title, cell, advantage, width: high / value!, isLoss: cell.endsWith(' loss') }
    })
}

/** Replaces each favourable ratio that proves too little with the reason. */
function fair(row: Cells, coldSides: readonly string[]): Cells {
  const cells = { ...row }
  for (const { title, cell, advantage, width } of ratiosOf(row)) {
    if (advantage <= 1) continue
    if (coldSides.map(ratioTitleOf).includes(title)) cells[title] = 'not warm'
    // A tie claims nothing, however wide its interval is.
    else if (width > widestInterval && !cell.endsWith(' tie')) cells[title] = 'too noisy'
  }
  return cells
}

function summaryOf(all: readonly Cells[]): string {
  const worstFirst = all
    .flatMap(ratiosOf)
    .filter(({ title }) => ![plainCopy, plainDisk, bareCost].map(ratioTitleOf).includes(title))
    .sort((a, b) => a.advantage - b.advantage)
  const worst = worstFirst.find(({ isLoss }) => isLoss) ?? worstFirst[0]
  const toApache = worstFirst.filter(({ title }) => title === ratioTitleOf('apache'))
  const last = [...new Set([toApache.find(({ isLoss }) => isLoss), worst])].filter(
    ratio => ratio !== undefined,
  )
  const chosen = Object.keys(headlines).flatMap(name =>
    toApache.filter(ratio => ratio.row.workload === name && !last.includes(ratio)),
  )
  const lines = [...chosen, ...last].map(({ row, title, cell, isLoss }) => {
    const peer = title.slice(ratioPrefix.length)
    const name = headlines[row.workload!] ?? fullNames[row.workload!] ?? row.workload
    const unit = row.unit === '1/s' ? '/s' : ` ${row.unit}`
    const theirs = `${peer === titleOf('apache') ? '' : `${peer}: `}${row[peer]}${unit}`
    return `| ${name} | ${row[titleOf('ours')]}${unit} | ${theirs} | ${isLoss ? `**${cell}**` : cell} |`
  })
  return ['| workload | Vivarium | Apache | ratio (95 % interval) |', '|---|---:|---:|---:|', ...lines].join(
    '\n',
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
