// Reads and writes results.md. New measurements replace the rows of the same name, and the summary follows from the rows.

/** A row of a table, by the titles of its columns. */
export type Cells = Readonly<Record<string, string>>

interface Section {
  readonly method: string
  readonly rows: readonly Cells[]
}

/** The rows of the summary. The README shows the same. */
const headlines: Readonly<Record<string, string>> = {
  'one server: reads, pipelined': 'ZooKeeper reads, one server',
  'three servers: writes through the leader, pipelined': 'ZooKeeper writes, three servers',
  'three brokers, acks=all, 16 KB batches': 'Kafka writes, three brokers, `acks=all`, 16 KB batches',
  'memory after the load (PSS), three brokers': 'memory of three brokers after that load',
  'failover, kill -9 of a broker: longest write, Java': 'stall of writes after `kill -9` of a broker',
  'produce with TLS, 1 MB batches': 'Kafka writes with TLS, one broker, 1 MB batches',
}

/** The suite `kafka` has several sections. The first pattern that matches a workload names its section. */
const kafkaSections: readonly (readonly [RegExp, string])[] = [
  [/^failover/, 'failover'],
  [/TLS/, 'TLS'],
  [/^transactions|^commit/, 'transactions'],
  [/three brokers/, 'replication'],
  [/^produce|one broker/, 'produce'],
  [/^fetch|^cold/, 'fetch'],
  [/^many partitions/, 'many partitions'],
  [/^/, 'application loads'],
]

/** Returns the page with the rows of one run. Throws if the other rows come from another machine. */
export function withResults(
  page: string,
  run: { suite: string; method: string; machine: string; rows: readonly Cells[] },
): string {
  if (page !== '' && !page.includes(run.machine))
    throw new Error(`results.md has figures of another machine than ${run.machine}. Fix: delete it first`)
  const sections = sectionsOf(page)
  for (const [title, rows] of Map.groupBy(run.rows, ({ workload }) => sectionOf(run.suite, workload!))) {
    const { method = '', rows: earlier = [] } = sections.get(title) ?? {}
    const merged = new Map([...earlier, ...rows].map(row => [row.workload, row]))
    sections.set(title, { method: run.method || method, rows: [...merged.values()] })
  }
  const body = [...sections].map(([title, { method, rows }]) =>
    [`## ${title}`, method, tableOf(rows)].filter(part => part !== '').join('\n\n'),
  )
  return `# Benchmarks

${summaryOf([...sections.values()])}

All figures come from ${run.machine}.

- \`npm run bench -- SUITE\` measures a suite: the first word of a heading, in lower case. \`--only TEXT\` picks the rows whose name contains the
  text, and \`--save\` updates this page.
- The sides run in turn on the same machine, which also runs the load generators. Each value is the median of all rounds. \`ratio\` is
  Vivarium's value divided by Apache's: the median of the ratios of all rounds.
- In the suites ZooKeeper and Kafka, each load first runs until its cost is steady and the JVMs' compilers take less than 5 % of the CPU time,
  unless a row names a shorter warm-up.
- Rows with TLS use version 1.3 and the cipher TLS_AES_256_GCM_SHA384 on both sides.

${body.join('\n\n')}
`
}

function sectionOf(suite: string, workload: string): string {
  return suite === 'Kafka' ? `Kafka: ${kafkaSections.find(([pattern]) => pattern.test(workload))![1]}` : suite
}

function sectionsOf(page: string): Map<string, Section> {
  const sections = page.split(/^## /m).slice(1)
  return new Map(
    sections.map(text => {
      const [title, ...lines] = text.split('\n')
      const [columns, ...rows] = lines
        .filter(line => line.startsWith('| '))
        .map(line => line.slice(2, -2).split(' | '))
      const method = lines
        .filter(line => !line.startsWith('|'))
        .join('\n')
        .trim()
      return [
        title!,
        { method, rows: rows.map(row => Object.fromEntries(row.map((cell, i) => [columns![i], cell]))) },
      ]
    }),
  )
}

function summaryOf(sections: readonly Section[]): string {
  const all = new Map(sections.flatMap(({ rows }) => rows).map(row => [row.workload, row]))
  const rows = Object.entries(headlines).flatMap(([workload, title]) => {
    const row = all.get(workload)
    return row ? [{ workload: title, unit: row.unit!, Vivarium: row.Vivarium!, Apache: row.Apache! }] : []
  })
  return tableOf(rows)
}

function tableOf(rows: readonly Cells[]): string {
  const last = ['ratio', 'better is', 'measured']
  const all = [...new Set(rows.flatMap(Object.keys))]
  const columns = [...all.filter(name => !last.includes(name)), ...last.filter(name => all.includes(name))]
  const isText = (name: string) => ['workload', 'unit', 'better is', 'measured'].includes(name)
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`
  return [
    line(columns),
    `|${columns.map(name => (isText(name) ? '---' : '---:')).join('|')}|`,
    ...rows.map(row => line(columns.map(name => row[name] ?? ''))),
  ].join('\n')
}
