// Reads and writes results.md. New measurements replace the rows of the same name, and the summary follows
// from the rows.

/** A row of a table, by the titles of its columns. */
export type Cells = Readonly<Record<string, string>>

interface Section {
  readonly method: string
  readonly rows: readonly Cells[]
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

/** The suite `kafka` has several sections. The first pattern that matches a workload names its section. */
const kafkaSections: readonly (readonly [RegExp, string])[] = [
  [/^failover/, 'failover'],
  [/^transactions|^commit/, 'transactions'],
  [/three brokers/, 'replication'],
  [/^produce|one broker/, 'produce'],
  [/^fetch|^cold|^lone/, 'fetch'],
  [/^/, 'application loads'],
]

/** Returns the page with the rows of one run. Rows of another commit or machine are dropped. */
export function withResults(
  page: string,
  run: { suite: string; method: string; origin: string; rows: readonly Cells[] },
): string {
  const sections = sectionsOf(page)
  if (!page.includes(run.origin)) {
    console.error('results.md had figures of another commit or machine, which were dropped.')
    for (const [title, { method }] of sections) sections.set(title, { method, rows: [] })
  }
  for (const [title, rows] of Map.groupBy(run.rows, ({ workload }) => sectionOf(run.suite, workload!))) {
    const { method = '', rows: earlier = [] } = sections.get(title) ?? {}
    const merged = new Map([...earlier, ...rows].map(row => [row.workload, row]))
    sections.set(title, { method: run.method || method, rows: [...merged.values()] })
  }
  const body = [...sections].map(([title, { method, rows }]) =>
    [`## ${title}`, method, rows.length === 0 ? '' : tableOf(rows)].filter(part => part !== '').join('\n\n'),
  )
  return `# Benchmarks

${summaryOf([...sections.values()])}

All figures come from ${run.origin}.

- \`npm run bench -- --published --save\` measures these rows, and updates this page. \`npm run bench -- SUITE\` measures all rows of a suite, which is
  the first word of a heading, and \`--help\` lists further suites. \`--only TEXT\` picks the workloads whose name contains the text.
- The sides run in turn on the same machine, which also runs the load generators. Each value is the median of at least three rounds. \`ratio\`
  is Vivarium's value divided by the other. Parentheses give the lowest and the highest of a round.
- In the summary, a ratio is bold where Apache wins. Its last row has the worst ratio of this page.
- In the suites ZooKeeper and Kafka, each load first runs until its cost is steady and the JVMs' compilers take less than 5 % of the CPU time.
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
  const all = sections.flatMap(({ rows }) => rows).filter(row => row.Apache)
  const advantage = (row: Cells) => Number.parseFloat(row.ratio!) ** (row['better is'] === 'more' ? 1 : -1)
  const worst = all
    .filter(row => row.ratio)
    .toSorted((a, b) => advantage(a) - advantage(b))
    .slice(0, 1)
  const chosen = Object.keys(headlines).flatMap(name =>
    all.filter(row => row.workload === name && row !== worst[0]),
  )
  return tableOf(
    [...chosen, ...worst].map(row => ({
      ...row,
      workload: headlines[row.workload!] ?? row.workload!,
      ratio: advantage(row) < 1 ? `**${row.ratio}**` : row.ratio!,
    })),
  )
}

function tableOf(rows: readonly Cells[]): string {
  const last = ['ratio', 'better is']
  const all = [...new Set(rows.flatMap(Object.keys))]
  const columns = [...all.filter(name => !last.includes(name)), ...last.filter(name => all.includes(name))]
  const isText = (name: string) => ['workload', 'unit', 'better is'].includes(name)
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`
  return [
    line(columns),
    `|${columns.map(name => (isText(name) ? '---' : '---:')).join('|')}|`,
    ...rows.map(row => line(columns.map(name => row[name] ?? ''))),
  ].join('\n')
}
