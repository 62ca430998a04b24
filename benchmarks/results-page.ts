// Reads and writes results.md. New measurements replace the rows of the same name, and the summary follows from the rows.

/** A row of a table, by the titles of its columns. */
export type Cells = Readonly<Record<string, string>>

interface Section {
  readonly method: string
  readonly rows: readonly Cells[]
}

/** The rows of the summary, which the README shows too. Each covers all variants of its workload, so that none can be picked. */
const headlines: Readonly<Record<string, RegExp>> = {
  'ZooKeeper reads, one server': /^one server: reads, pipelined$/,
  'ZooKeeper writes, three servers': /^three servers: writes through the leader, pipelined$/,
  'one ZooKeeper write at a time, 99th percentile': /^three servers: one write at a time, 99th/,
  'Kafka writes, one broker, batches of 16 KB to 1 MB': /^produce, \d+ .B batches$/,
  'the same with TLS': /^produce with TLS, \d+ .B batches$/,
  'Kafka writes, one broker, four compression codecs': /^produce, 128 KB in \w+$/,
  'Kafka writes, three brokers, `acks=all`, 16 KB to 1 MB': /^three brokers, acks=all, \d+ .B batches$/,
  'their 99th percentile': /^three brokers, acks=all, .*: 99th/,
  'memory of three brokers after that load': /^memory after the load \(PSS\), three brokers$/,
  'Kafka fetches of 64 KB, 1 MB and cold history': /^(fetch, \d+ .B|cold history: read)$/,
  'Kafka fetches with TLS, 64 KB and 1 MB': /^fetch with TLS, \d+ .B$/,
  'commit of a transaction, median': /^commit, median$/,
  'stall of writes after `kill -9` of a broker': /^failover, kill -9/,
}

/** The suite `kafka` has several sections. The first pattern that matches a workload names its section. */
const kafkaSections: readonly (readonly [RegExp, string])[] = [
  [/^failover/, 'failover'],
  [/TLS/, 'TLS'],
  [/^transactions|^commit/, 'transactions'],
  [/three brokers/, 'replication'],
  [/^produce|one broker/, 'produce'],
  [/^fetch|^cold|^fan-out|^lone/, 'fetch'],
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
  Vivarium's value divided by Apache's. Where parentheses follow, they give the lowest and the highest ratio of a round.
- The summary gives the range over all variants of a workload. Its ratios are bold where Apache wins a variant.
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
  const all = sections.flatMap(({ rows }) => rows)
  return tableOf(
    Object.entries(headlines).flatMap(([workload, pattern]) => {
      const rows = all.filter(row => pattern.test(row.workload!))
      return rows.length === 0 ? [] : [{ workload, ...rangesOf(rows) }]
    }),
  )
}

/** Merges rows into one with the range of each column. The ratio is bold if Apache wins any of them. */
function rangesOf(rows: readonly Cells[]): Cells {
  const numberOf = (cell: string) => Number(cell.replaceAll(',', ''))
  const range = (cells: readonly string[]) => {
    const sorted = cells.toSorted((a, b) => numberOf(a) - numberOf(b))
    return [...new Set([sorted[0], sorted.at(-1)])].join('–')
  }
  const better = rows[0]!['better is']!
  const ratios = rows.map(row => numberOf(row.Vivarium!) / numberOf(row.Apache!))
  const ratio = range(ratios.map(one => one.toFixed(2)))
  return {
    unit: rows[0]!.unit!,
    Vivarium: range(rows.map(row => row.Vivarium!)),
    Apache: range(rows.map(row => row.Apache!)),
    ratio: ratios.some(one => (better === 'more' ? one < 1 : one > 1)) ? `**${ratio}**` : ratio,
    'better is': better,
  }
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
