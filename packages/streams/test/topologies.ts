import {
  type App,
  app,
  hopping,
  type Stream,
  session,
  sliding,
  type Table,
  type Topic,
  text,
  topic,
  tumbling,
  type Windowed,
  within,
} from '../src/index.ts'

// The topologies of StreamsReference.java, in our DSL. Both must write the same.

export const left: Topic<string, string> = topic('left', { value: text })
export const right: Topic<string, string> = topic('right', { value: text })
export const out: Topic<string, string> = topic('out', { value: text })

export const join = (a: string | null, b: string | null) => `${a}|${b}`
export const concat = { start: () => '', add: (all: string, value: string) => all + value, value: text }
export const exactly = {
  add: (all: string, v: string) => `${all}+${v}`,
  subtract: (all: string, v: string) => `${all}-${v}`,
}
const near = within('4ms', { before: '10ms', grace: '5ms' })

function write(table: Table<string, string | number>): void {
  table
    .toStream()
    .mapValues(value => (value === null ? null : `${value}`))
    .to(out)
}

export function textOfWindows(table: Table<Windowed<string>, string>): Stream<string, string | null> {
  return table.toStream().map((value, { key, start, end }) => [`${key}@${start}..${end}`, value])
}

function writeWindows(table: Table<Windowed<string>, string>): void {
  textOfWindows(table).to(out)
}

const windowed = Object.fromEntries(
  (['update', 'close'] as const).flatMap(emit => {
    const options = { grace: '5ms', emit } as const
    const end = emit === 'close' ? 'Closed' : ''
    const grouped = (a: App) => a.stream(left).groupByKey()
    return [
      [
        `tumbling${end}`,
        (a: App) => writeWindows(grouped(a).window(tumbling('10ms', options)).aggregate('state', concat)),
      ],
      [
        `hopping${end}`,
        (a: App) =>
          writeWindows(
            grouped(a)
              .window(hopping('10ms', '4ms', options))
              .aggregate('state', concat),
          ),
      ],
      [
        `sliding${end}`,
        (a: App) => writeWindows(grouped(a).window(sliding('10ms', options)).aggregate('state', concat)),
      ],
      [
        `session${end}`,
        (a: App) =>
          writeWindows(
            grouped(a)
              .window(session('4ms', options))
              .aggregate('state', { ...concat, merge: (x, y) => x + y }),
          ),
      ],
    ] as const
  }),
)

const cases: Record<string, (a: App) => void> = {
  stateless: a =>
    a
      .stream(left)
      .filter(v => v !== null && !v.endsWith('1'))
      .flatMapValues(v => [v, `${v}'`])
      .map((v, k) => [v.slice(0, 1), v + k])
      .keyBy(v => v)
      .to(out),
  branch: a => {
    const { one, many } = a
      .stream(left)
      .filter(v => v !== null)
      .branch({ one: v => v.endsWith('1'), many: v => v > '5' })
    one
      .mapValues(v => `one ${v}`)
      .merge(many.mapValues(v => `many ${v}`))
      .to(out)
  },
  count: a => write(a.stream(left).groupByKey().count('state')),
  countFilter: a =>
    write(
      a
        .stream(left)
        .groupByKey()
        .count('state')
        .filter(n => n > 2),
    ),
  reduce: a =>
    write(
      a
        .stream(left)
        .groupByKey()
        .reduce('state', (x, y) => x + y),
    ),
  groupBy: a =>
    write(
      a
        .stream(left)
        .groupBy(v => (v === null ? (null as never) : v.slice(0, 1)))
        .aggregate('state', concat),
    ),
  cogroup: a =>
    write(
      a
        .stream(left)
        .groupByKey()
        .cogroup(concat)
        .with(a.stream(right).groupByKey(), (all, value) => `${all}/${value}`)
        .aggregate('state'),
    ),
  cogroupTumbling: a =>
    writeWindows(
      a
        .stream(left)
        .groupByKey()
        .cogroup(concat)
        .with(a.stream(right).groupByKey(), (all, value) => `${all}/${value}`)
        .window(tumbling('10ms', { grace: '5ms' }))
        .aggregate('state'),
    ),
  cogroupSession: a =>
    writeWindows(
      a
        .stream(left)
        .groupByKey()
        .cogroup(concat)
        .with(a.stream(right).groupByKey(), (all, value) => `${all}/${value}`)
        .window(session('4ms', { grace: '5ms' }))
        .aggregate('state', (x, y) => x + y),
    ),
  table: a => write(a.table(left)),
  toTable: a => write(a.stream(left).toTable('state')),
  tableFilter: a =>
    write(
      a
        .table(left)
        .mapValues(v => `${v}m`)
        .filter(v => v > '5'),
    ),
  suppress: a => write(a.table(left).suppress('state', '8ms')),
  suppressFull: a => write(a.table(left).suppress('state', '8ms', { maxRows: 2 })),
  suppressWindows: a =>
    writeWindows(
      a
        .stream(left)
        .groupByKey()
        .window(tumbling('10ms', { grace: '5ms' }))
        .aggregate('counts', concat)
        .suppress('state', '8ms'),
    ),
  windowGroupBy: a =>
    write(
      a
        .stream(left)
        .groupByKey()
        .window(tumbling('10ms', { grace: '5ms' }))
        .aggregate('counts', concat)
        .mapValues(v => v.length)
        .groupBy((n, w) => [w.key, n])
        .aggregate('state', { start: () => 0, add: (x, n) => x + n, subtract: (x, n) => x - n }),
    ),
  tableGroupBy: a =>
    write(
      a
        .table(left)
        .groupBy((v, k) => [v.slice(0, 1), v + k])
        .aggregate('state', { ...concat, ...exactly }),
    ),
  tableGroupByFiltered: a =>
    write(
      a
        .table(left)
        .filter(v => v > '3')
        .groupBy(v => [v.slice(0, 1), v])
        .count('state'),
    ),
  tableReduce: a =>
    write(
      a
        .table(left)
        .groupBy((v, k) => ['all', v + k])
        .reduce('state', exactly),
    ),
  ...windowed,
  streamJoin: a => a.stream(left).join('j', a.stream(right), near, join).to(out),
  streamLeftJoin: a => a.stream(left).leftJoin('j', a.stream(right), near, join).to(out),
  streamOuterJoin: a => a.stream(left).outerJoin('j', a.stream(right), near, join).to(out),
  tableLookup: a => a.stream(left).join('j', a.table(right), join).to(out),
  tableLeftLookup: a => a.stream(left).leftJoin('j', a.table(right), join).to(out),
  historyLookup: a =>
    a
      .stream(left)
      .join(
        'j',
        a
          .table(right, { history: '12ms' })
          .mapValues(v => `${v}m`)
          .filter(v => v > '2'),
        join,
      )
      .to(out),
  historyLeftLookup: a =>
    a
      .stream(left)
      .leftJoin('j', a.stream(right).toTable('state', { history: '12ms' }), join)
      .to(out),
  historyTable: a => write(a.table(left, { history: '12ms' }).filter(v => v > '2')),
  historyGroupBy: a =>
    write(
      a
        .table(left, { history: '12ms' })
        .groupBy((v, k) => [v.slice(0, 1), v + k])
        .aggregate('state', { ...concat, ...exactly }),
    ),
  historyTableJoin: a =>
    write(a.table(left, { history: '12ms' }).outerJoin(a.table(right, { history: '12ms' }), join)),
  globalLookup: a =>
    a
      .stream(left)
      .join('j', a.globalTable(right), v => v?.slice(0, 1) ?? null, join)
      .to(out),
  globalLeftLookup: a =>
    a
      .stream(left)
      .leftJoin('j', a.globalTable(right), v => v?.slice(0, 1) ?? null, join)
      .to(out),
  tableJoin: a => write(a.table(left).join(a.table(right), join)),
  tableLeftJoin: a => write(a.table(left).leftJoin(a.table(right), join)),
  tableOuterJoin: a => write(a.table(left).outerJoin(a.table(right), join)),
  tableJoinChain: a =>
    write(
      a
        .table(left)
        .join(a.table(right), join)
        .filter(v => v > '4')
        .groupBy(v => ['all', v])
        .aggregate('state', { ...concat, ...exactly }),
    ),
  foreignJoin: a => write(a.table(left).foreignJoin('state', a.table(right), v => v.slice(0, 1), join)),
  foreignLeftJoin: a =>
    write(a.table(left).leftForeignJoin('state', a.table(right), v => v.slice(0, 1), join)),
}

export const caseNames: readonly string[] = Object.keys(cases)

export function appOf(name: string): App {
  const described = app('reference')
  cases[name]!(described)
  return described
}
