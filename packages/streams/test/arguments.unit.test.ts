import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { test } from 'node:test'
import { app, describe, testDriver, text, topic, tumbling, within } from '../src/index.ts'

test('the documentation example of each operation prints the output that it documents', async () => {
  const page = readFileSync(new URL('../../../docs/reference/kafka-streams.md', import.meta.url), 'utf8')
  const source = /^```ts\n(.*?)^```/ms.exec(page)![1]!
  const library = JSON.stringify(import.meta.resolve('../src/index.ts'))
  const program = stripTypeScriptTypes(source).replace("'vivarium/streams'", () => library)
  const logging = 'export const lines = []; const console = { log: line => lines.push(line) };'
  const { lines } = await import(`data:text/javascript,${encodeURIComponent(logging + program)}`)
  assert.deepEqual(
    lines,
    [...source.matchAll(/^show\(.* \/\/ (.*)$/gm)].map(([, result]) => result),
  )
})

test('the error for a missing or misplaced argument names that argument', () => {
  const shop = app('shop')
  const stream = shop.stream(topic('a', { value: text }))
  const table = shop.table(topic('b', { value: text }))
  const global = shop.globalTable(topic('c', { value: text }))
  const grouped = stream.groupByKey()
  const f = () => ''
  const cases: [target: object, operation: string, given: unknown[], message: RegExp][] = [
    [
      stream,
      'join',
      [table, f],
      /join\(name, other\): 'name' must be a string that names the step, but is a table$/,
    ],
    [
      stream,
      'join',
      ['j', f, table],
      /'other' must be a stream, a table or a global table, but is a function/,
    ],
    [
      stream,
      'join',
      ['j', stream, f],
      /join\(name, stream, within, combine\): 'within' must be a join window/,
    ],
    [stream, 'join', ['j', stream, tumbling('1m', { grace: 0 }), f], /'within' .* but is a window/],
    [
      stream,
      'leftJoin',
      ['j', table, within('1m', { grace: 0 }), f],
      /leftJoin\(name, table, combine\): 'combine'/,
    ],
    [stream, 'join', ['j', global, f], /globalTable, select, combine\): 'combine' .* but is missing/],
    [stream, 'outerJoin', ['j', stream, f], /outerJoin\(name, stream, within, combine\): 'within'/],
    [stream, 'merge', [table], /'stream' must be a stream, but is a table/],
    [stream, 'to', ['out'], /to\(topic\): 'topic' must be a topic from topic\(\), but is the string 'out'/],
    [stream, 'filter', ['name', f], /filter\(test\): 'test' must be a function/],
    [stream, 'groupBy', ['name', f], /groupBy\(select\): 'select'/],
    [stream, 'branch', [f], /branch\(options\): 'options' must be an object/],
    [stream, 'process', ['p', f], /process\(name, \{ process \}\): 'process'/],
    [
      table,
      'join',
      ['j', table, f],
      /join\(table, combine\): 'table' must be a table, but is the string 'j'/,
    ],
    [table, 'foreignJoin', [table, f, f], /foreignJoin\(name, table, select, combine\): 'name'/],
    [table, 'suppress', ['10s'], /suppress\(name, limit\): 'limit' .* but is missing/],
    [grouped, 'count', [], /count\(name\): 'name' .* but is missing/],
    [grouped, 'aggregate', ['sum', f, f], /aggregate\(name, \{ start, add \}\): 'start'/],
    [grouped, 'window', ['5m'], /window\(windows\): 'windows' must be a window such as/],
    [
      grouped.window(tumbling('1m', { grace: 0 })),
      'reduce',
      [f],
      /reduce\(name, combine\): 'name' .* but is a function/,
    ],
    [shop, 'stream', ['orders'], /stream\(topic\): 'topic'/],
  ]
  for (const [target, operation, given, message] of cases)
    assert.throws(() => Reflect.get(target, operation).apply(target, given), message)
})

test('harmless JavaScript calls that violate the TypeScript types are accepted, and their state stores keep their names', () => {
  const call = (target: object, operation: string, ...given: unknown[]) =>
    Reflect.get(target, operation).apply(target, given)
  const shop = app('shop')
  const stream = shop.stream(topic('a', { value: text }))
  call(stream, 'toTable', 1)
  call(stream, 'to', { name: 'keyless', value: text })
  const rows = shop.table(topic('b', { value: text })).groupBy((value, key) => [value, key])
  call(rows, 'aggregate', 'appended', { start: () => '', add: () => '', value: text })
  const global = shop.globalTable(topic('c', { value: text }))
  const table = shop.table(topic('d', { value: text }))
  const f = () => ''
  call(stream, 'outerJoin', 'outer', table, f)
  call(stream, 'merge', stream.groupByKey())
  call(table, 'join', global, f)
  call(stream.groupByKey().cogroup({ start: f, add: f }), 'with', stream, f)
  const stores = JSON.stringify(describe(shop.topology))
  for (const name of ['1', 'appended'])
    assert.match(stores, new RegExp(`shop-${name}-changelog|"${name}"|\\[${name}\\]`))
})

test('a string in place of a [key, value] pair is refused, and not split into its first two characters', () => {
  const cities = topic('cities', { value: text })
  const same = (city: string) => city as never
  const cases: Record<string, (shop: ReturnType<typeof app>) => unknown> = {
    map: shop => shop.stream(cities).map(same),
    flatMap: shop => shop.stream(cities).flatMap(city => [same(city)]),
    'groupBy of a table': shop => shop.table(cities).groupBy(same).count('per-city'),
  }
  for (const [operation, build] of Object.entries(cases)) {
    const shop = app('shop')
    build(shop)
    assert.throws(
      () => testDriver(shop).send(cities, 'ann', 'Paris'),
      new RegExp(`${operation} needs a \\[key, value\\] pair`),
    )
  }
})
