import assert from 'node:assert/strict'
import { posix } from 'node:path'
import { test } from 'node:test'
import { findBreaks } from './compatibility.ts'
import { reportDeclarations } from './declarations.ts'
import { findForbiddenExports, findRemovals } from './surfaces.ts'

type Change = readonly [released: string, current: string]

const withOptions = (fields: string) =>
  `interface Options { ${fields} }\nexport declare function f(options: Options): void`
const withResult = (fields: string) =>
  `interface Result { ${fields} }\nexport declare function f(): Promise<Result>`
const withClass = (members: string) =>
  `export declare class C { #private; ${members} }\nexport declare function f(c: C): C`
const withEvents = (fields: string) =>
  `interface E { ${fields} }\nexport declare function on(listener: (event: E) => void): void`

const compatible: Record<string, Change> = {
  'a new optional parameter': [
    'export declare function f(a: string): void',
    'export declare function f(a: string, b?: number): void',
  ],
  'a wider parameter': [
    'export declare function f(a: string): void',
    'export declare function f(a: string | number): void',
  ],
  'a new key of a table': ['a: 1', 'a: 1; b: 2'].map(
    keys => `declare const table: { ${keys} }\n${withResult('key: keyof typeof table')}`,
  ) as unknown as Change,
  'a new option': [withOptions('a: 1'), withOptions('a: 1; b?: 2')],
  'a new field of a result': [withResult('a: 1'), withResult('a: 1; b: 2')],
  'a new field of an event': [withEvents('a: 1'), withEvents('a: 1; b: 2')],
  'a new method of a class that is passed in': [withClass('a(): void'), withClass('a(): void; b(): void')],
  'a new field of a former base': [
    `interface Base { a: 1 }\nexport declare function g(): Base\n${withOptions('').replace('Options {', 'Options extends Partial<Base> {')}`,
    `interface Base { a: 1; b: 2 }\nexport declare function g(): Base\n${withOptions('a?: 1')}`,
  ],
  'a renamed internal type': [withResult('a: 1'), withResult('a: 1').replaceAll('Result', 'Outcome')],
  'a renamed class with an alias': [
    withClass(''),
    'declare class D { #private }\nexport { D, D as C }\nexport declare function f(c: D): D',
  ],
}

const breaking: Record<string, Change> = {
  'a removed export': ['export declare const a: 1\nexport declare const b: 2', 'export declare const a: 1'],
  'another parameter': [
    'export declare function f(a: string): void',
    'export declare function f(a: number): void',
  ],
  'a new required parameter': [
    'export declare function f(): void',
    'export declare function f(a: string): void',
  ],
  'a new required option': [withOptions('a: 1'), withOptions('a: 1; b: 2')],
  'a removed optional option': [withOptions('a: 1; b?: 2'), withOptions('a: 1')],
  'a narrower option': [withOptions('a: 1 | 2'), withOptions('a: 1')],
  'a result that may be null': [withResult('a: 1'), withResult('a: 1 | null')],
  'a removed field of an event': [withEvents('a: 1; b: 2'), withEvents('a: 1')],
  'a removed method': [withClass('a(): void; b(): void'), withClass('a(): void')],
  'a narrower parameter of a method': [withClass('a(x: 1 | 2): void'), withClass('a(x: 1): void')],
  'a narrower parameter of a constructor': [
    withClass('constructor(x: 1 | 2)'),
    withClass('constructor(x: 1)'),
  ],
  'a removed static method': [withClass('static a(): void'), withClass('')],
  'a new constraint': [
    'export interface Box<T> { value: T }',
    'export interface Box<T extends string> { value: T }',
  ],
}

/**
 * Reports each text as a separate package, named `p0`, `p1` …, so that one run of the compiler checks all of
 * them.
 */
function reportOf(texts: readonly string[]) {
  const sources = new Map(texts.map((text, index) => [`packages/p${index}/src/index.ts`, text]))
  const entries = new Map([...sources.keys()].map((source, index) => [`p${index}`, source]))
  return reportDeclarations(
    { textOf: source => sources.get(source)!, resolve: () => null },
    entries,
    () => false,
  )
}

test('removing or narrowing a released name is a break, and extending it is not', () => {
  const cases = Object.entries({ ...compatible, ...breaking })
  const breaks = findBreaks(
    reportOf(cases.map(([, [released]]) => released)),
    reportOf(cases.map(([, [, current]]) => current)),
  )
  const broken = new Set(breaks.map(text => cases[Number(/p(\d+)/.exec(text)![1])]![0]))
  assert.deepEqual([...broken].sort(), Object.keys(breaking).sort(), breaks.join('\n'))
})

test('the report has all that an entry point reaches, without comments and private members', () => {
  const sources = new Map([
    ['packages/shop/src/index.ts', "export { Till } from './till.ts'"],
    [
      'packages/shop/src/till.ts',
      `import type { Price as Amount } from './price.ts'
/** Sells. */
export declare class Till {
    #private;
    /** @deprecated Use sell. */
    ring(amount: Amount): void;
}`,
    ],
    ['packages/shop/src/price.ts', 'export type Price = number;\nexport type Unused = 1;'],
  ])
  const files = {
    textOf: (source: string) => sources.get(source)!,
    resolve: (from: string, name: string) => posix.join(from, '..', name),
  }
  assert.deepEqual(
    Object.fromEntries(
      reportDeclarations(files, new Map([['shop', 'packages/shop/src/index.ts']]), () => false),
    ),
    {
      'shop.d.ts':
        'export type Price = number;\nexport declare class Till {\n    /** @deprecated */\n    ring(amount: Price): void;\n}\n',
      'exports.txt': 'shop Till = $shop.Till\n',
    },
  )
})

test('a command, setting or route may be added, but not removed', () => {
  const list = (...lines: string[]) => new Map([['commands.txt', `${lines.join('\n')}\n`]])
  assert.deepEqual(findRemovals(list('up'), list('up', 'down')), [])
  assert.deepEqual(findRemovals(list('up', 'down'), list('up')), ['down is removed from commands.txt'])
})

test('the API check allows new exports in the public libraries, but reports them in other packages such as the broker', () => {
  const reportOf = (...lines: string[]) =>
    new Map([['exports.txt', lines.map(line => `@vivarium/${line}\n`).join('')]])
  const current = reportOf(
    'broker Old = $platform.Moved',
    'broker New = $broker.New',
    'broker/new-entry Old = $broker.Old',
    'kafka-client/avro New = $kafka_client.New',
    'streams New = $streams.New',
  )
  assert.deepEqual(findForbiddenExports(reportOf('broker Old = $broker.Old'), current), [
    '@vivarium/broker New',
    '@vivarium/broker/new-entry Old',
  ])
})
