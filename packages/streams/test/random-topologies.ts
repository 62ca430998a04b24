import {
  type App,
  app,
  hopping,
  type Stream,
  session,
  sliding,
  type Table,
  tumbling,
  within,
} from '../src/index.ts'
import { concat, exactly, join, left, out, right, textOfWindows } from './topologies.ts'

// Topologies of random steps. StreamsReference.java builds the same from their names.

/** `right`: the step reads that topic, which only one step may do. */
interface Step {
  readonly from: 'stream' | 'table'
  readonly to: 'stream' | 'table'
  readonly readsRight?: boolean
  // biome-ignore lint/suspicious/noExplicitAny: each step gets the kind that `from` names.
  readonly add: (before: any, name: string, all: App) => unknown
}

type Texts = Stream<string, string>
type Rows = Table<string, string>

const near = within('4ms', { before: '10ms', grace: '5ms' })
const grace = { grace: '5ms' } as const

const onStream = (to: Step['to'], add: (before: Texts, name: string, all: App) => unknown): Step => ({
  from: 'stream',
  to,
  add,
})
const onTable = (to: Step['to'], add: (before: Rows, name: string, all: App) => unknown): Step => ({
  from: 'table',
  to,
  add,
})
const readingRight = (step: Step): Step => ({ ...step, readsRight: true })
const withValue = (stream: Texts): Texts => stream.filter(value => value !== null)
const rightOf = (described: App): Texts => withValue(described.stream(right))

const steps: Readonly<Record<string, Step>> = {
  filter: onStream('stream', s => s.filter(v => v > '3')),
  mapValues: onStream('stream', s => s.mapValues(v => `${v}m`)),
  flatMapValues: onStream('stream', s => s.flatMapValues(v => [v, `${v}'`])),
  map: onStream('stream', s => s.map((v, k) => [v.slice(0, 1), v + k])),
  merge: readingRight(onStream('stream', (s, _, all) => s.merge(rightOf(all)))),
  join: readingRight(onStream('stream', (s, name, all) => s.join(name, rightOf(all), near, join))),
  lookup: readingRight(onStream('stream', (s, name, all) => s.join(name, all.table(right), join))),
  tumbling: onStream('stream', (s, name) =>
    textOfWindows(s.groupByKey().window(tumbling('10ms', grace)).aggregate(name, concat)),
  ),
  hopping: onStream('stream', (s, name) =>
    textOfWindows(
      s
        .groupByKey()
        .window(hopping('10ms', '4ms', grace))
        .aggregate(name, concat),
    ),
  ),
  sliding: onStream('stream', (s, name) =>
    textOfWindows(s.groupByKey().window(sliding('10ms', grace)).aggregate(name, concat)),
  ),
  session: onStream('stream', (s, name) =>
    textOfWindows(
      s
        .groupByKey()
        .window(session('4ms', grace))
        .aggregate(name, { ...concat, merge: (x, y) => x + y }),
    ),
  ),
  toTable: onStream('table', (s, name) => s.toTable(name)),
  count: onStream('table', (s, name) =>
    s
      .groupByKey()
      .count(name)
      .mapValues(n => `${n}`),
  ),
  aggregate: onStream('table', (s, name) => s.groupByKey().aggregate(name, concat)),
  filterRows: onTable('table', t => t.filter(v => v > '3')),
  mapRows: onTable('table', t => t.mapValues(v => `${v}m`)),
  regroup: onTable('table', (t, name) =>
    t.groupBy((v, k) => [v.slice(0, 1), v + k]).aggregate(name, { ...concat, ...exactly }),
  ),
  joinRows: readingRight(onTable('table', (t, _, all) => t.join(all.table(right), join))),
  outerJoinRows: readingRight(onTable('table', (t, _, all) => t.outerJoin(all.table(right), join))),
  toStream: onTable('stream', t => t.toStream()),
}

/** Steps whose results depend on old values. */
const needsOld: ReadonlySet<string> = new Set(['filterRows', 'regroup', 'joinRows', 'outerJoinRows'])

/**
 * The names of a random topology's steps: the kind it begins with, then two to six. Two bugs of Kafka Streams
 * are avoided: a first count replaces 0 instead of null, so later steps miss deletions or see no-op changes;
 * and some results of sliding windows come twice.
 */
export function randomSteps(random: (below: number) => number): string {
  const start = random(3) === 0 ? 'table' : 'stream'
  const names: string[] = [start]
  let kind: string = start
  let hasRight = false
  let isCounted = false
  for (let left = 2 + random(5); left > 0; left--) {
    const possible = Object.entries(steps).filter(
      ([name, { from, readsRight }]) =>
        from === kind && !(hasRight && readsRight) && !(isCounted && needsOld.has(name)),
    )
    const [name, step] = possible[random(possible.length)]!
    names.push(name)
    kind = step.to
    if (name === 'sliding') break
    hasRight ||= step.readsRight === true
    isCounted = kind === 'table' && (isCounted || name === 'count' || name === 'aggregate')
  }
  return names.join(' ')
}

/** The application that these steps describe. */
export function appOfSteps(names: string): App {
  const described = app('reference')
  const [start, ...others] = names.split(' ')
  let kind = start
  let last: unknown = start === 'table' ? described.table(left) : withValue(described.stream(left))
  for (const [i, name] of others.entries()) {
    const { to, add } = steps[name]!
    const next = add(last, `step-${i + 1}`, described)
    last = to === 'stream' ? withValue(next as Texts) : next
    kind = to
  }
  const results = kind === 'table' ? (last as Rows).toStream() : (last as Texts)
  results.to(out)
  return described
}
