// Programs that are given as modules, and the state at the top of modules.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { type Simulation, simulate } from '@vivarium/testing'
import * as mailer from './services/mailer.ts'

const calm = { brokers: 0, runs: 1 }
const root = mkdtempSync(join(tmpdir(), 'simulated-modules-'))
after(() => rmSync(root, { recursive: true }))

/** Writes the files of a program, and returns the path of the first file. */
function project(files: Record<string, string>): string {
  const directory = mkdtempSync(join(root, 'project-'))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true })
    writeFileSync(join(directory, name), text)
  }
  return join(directory, Object.keys(files)[0]!)
}

/**
 * Runs a program until it has called the function of the module `report` `count` times, and returns the
 * arguments.
 */
async function reportsOf(main: string, count = 1, mocks = {}): Promise<unknown[]> {
  const reports: unknown[] = []
  await simulate(calm, async sim => {
    const report = (value: unknown) => reports.push(value)
    sim.process('app', { mocks: { report, ...mocks }, env: ({ instance }) => ({ ID: `${instance}` }) }, main)
    await sim.until(() => reports.length >= count)
  })
  return reports.slice(0, count)
}

test('each start has its own modules, packages, globals and environment', async () => {
  const main = project({
    'main.mjs': `import report from 'report'; import { next } from 'counter'; import data from './data.json' with { type: 'json' }
      import { createRequire } from 'node:module'
      globalThis.starts ??= 0; starts++; process.env.ID += '!'
      report([next(), createRequire(import.meta.url)('counter').next(), ++data.count, starts, process.env.ID, import.meta.main])
      process.exit(1)`,
    'data.json': '{ "count": 0 }',
    'node_modules/counter/index.js': 'let count = 0; exports.next = () => ++count',
  })
  assert.deepEqual(await reportsOf(main, 2), Array(2).fill([1, 2, 1, 1, '1!', true]))
  assert.equal('starts' in globalThis, false)
})

test('a program can use TypeScript, path aliases, import cycles, top-level await and mocked files', async () => {
  const main = project({
    'src/main.ts': `import report from 'report'; import { Kind, Order } from '@/kinds'; import { query } from './db.js'
      export function name() { return 'main' }
      const [first, second] = await Promise.all([import('./slow'), require('./lazy.cjs')()])
      class Service { rows = this.database(); constructor(private database: () => Order) {} }
      if (require.main === module) report([Kind.Paid, new Service(query).rows, first.value, second.value])`,
    'src/kinds.ts':
      "import { name } from './main'; export enum Kind { Paid = name().length }; export interface Order {}",
    'src/slow.ts': 'export const value = await new Promise(resolve => setTimeout(resolve, 5_000, 7))',
    'src/lazy.cjs': "module.exports = () => import('./slow.ts')",
    'src/db.ts': "throw new Error('the real database')",
    'tsconfig.json': '{ "compilerOptions": { "paths": { "@/*": ["./src/*"] } } }',
  })
  assert.deepEqual(await reportsOf(main, 1, { './db.ts': { query: () => 'rows' } }), [[4, 'rows', 7, 7]])
})

test('files that a process writes survive its restart but not the end of the run, and real files stay unchanged', async () => {
  const main = project({
    'main.cjs': `const fs = require('node:fs'); const log = __dirname + '/log'
      fs.createWriteStream(log, { flags: 'a' }).end('+', async () => {
        const file = await fs.promises.open(log + '.tmp', 'w')
        await file.writeFile('state'); await file.close(); fs.renameSync(log + '.tmp', log + '.new')
        require('report')(fs.readFileSync(log) + fs.readdirSync(__dirname).sort()); process.exit(1)
      })`,
    log: 'real',
  })
  for (const _ of [1, 2])
    assert.deepEqual(await reportsOf(main, 2), ['real+log,log.new,main.cjs', 'real++log,log.new,main.cjs'])
  assert.equal(readFileSync(join(dirname(main), 'log'), 'utf8'), 'real')
  assert.equal(readdirSync(dirname(main)).length, 2)
  await assert.rejects(
    reportsOf(project({ 'main.cjs': "require('fs').rmSync(__filename)" })),
    /fs.rm on the real file/,
  )
})

test('the modules of earlier runs are garbage collected', async () => {
  const main = project({
    'main.mjs': `import report from 'report'
    const state = globalThis.state = {}; setInterval(() => state, 100); process.stdout.on('error', () => state)
    const { cwd } = process; process.cwd = () => state && cwd()
    report(new WeakRef(state))`,
  })
  const states: WeakRef<object>[] = []
  setFlagsFromString('--expose-gc')
  await simulate({ brokers: 0, runs: 8, faults: [] }, async sim => {
    sim.process('app', { mocks: { report: (state: WeakRef<object>) => states.push(state) } }, main)
    await sim.elapse(200)
    if (states.length === 8) runInNewContext('gc')()
  })
  assert.ok(states.filter(state => state.deref() !== undefined).length <= 3)
})

test('the error for a module that cannot be loaded names the file and the line', async () => {
  await assert.rejects(reportsOf('./main.ts'), /URL or absolute path of a module/)
  await assert.rejects(reportsOf(join(root, 'missing.ts')), /cannot find the program's module/)
  await assert.rejects(
    reportsOf(project({ 'a.ts': '' }), 1, { './db.ts': {} }),
    /cannot find the mocked module .\/db.ts/,
  )
  await assert.rejects(reportsOf(project({ 'a.ts': '\nconst = 1' })), /a\.ts:2/)
  await assert.rejects(
    reportsOf(project({ 'a.ts': "type A = 1\n\nthrow new Error('boom')" })),
    ({ cause }: Error) => /a\.ts:3/.test((cause as Error).stack!),
  )
})

function mailing(form: 'module' | 'function') {
  return async (sim: Simulation) => {
    const mails: string[] = []
    const send = sim.wrap('send', (to: string) => void mails.push(to))
    const start = ({ sendMails }: typeof mailer) => sendMails(send)
    if (form === 'module') sim.process('mailer', { start }, new URL('./services/mailer.ts', import.meta.url))
    else sim.process('mailer', () => start(mailer))
    await sim.elapse(1_000)
    assert.deepEqual(mails, ['anna', 'bert', 'cora'])
  }
}

test('simulate finds the bug of a program whose cache is empty after a restart', async () => {
  await simulate({ brokers: 0, runs: 2, faults: [] }, mailing('module'))
  await assert.rejects(
    simulate({ brokers: 0, faults: ['kill'] }, mailing('module')),
    /with 1 fault.*send\('anna'\).*started again.*send\('anna'\)/s,
  )
})

test('if a module variable that survives between runs causes a failure, the error names the variable instead of reporting a bug', () =>
  assert.rejects(
    simulate({ brokers: 0, faults: [] }, mailing('function')),
    /cannot judge the programs.*:\n {2}sent in .*mailer\.ts\nPass the program's module/s,
  ))

class Cache {
  readonly #keys: string[] = []
  add = (key: string) => this.#keys.push(key)
}
const cache = new Cache()

test('a passing simulation warns about a module variable that a simulated crash would not reset', async t => {
  const warn = t.mock.method(process, 'emitWarning', () => {})
  await simulate(calm, sim => {
    sim.process('app', () => cache.add('a'))
    return sim.elapse(100)
  })
  assert.match(`${warn.mock.calls[0]!.arguments[0]}`, /may have missed bugs.*\n {2}cache in /)
})

const tsconfigOf = (compilerOptions: object) => JSON.stringify({ compilerOptions })

test('each process has its own working directory, which is the root of its package by default', async () => {
  const main = project({
    'src/main.cjs': `const { readFileSync } = require('fs')
      // graceful-fs caches the working directory in the same way.
      const cached = process.cwd(); process.cwd = () => cached
      const names = [readFileSync('name'), readFileSync(require('path').resolve('name'))]
      process.chdir(__dirname)
      require('report')([...names, readFileSync('name')].join())`,
    'package.json': '{}',
    name: 'root',
    'src/name': 'src',
  })
  const before = process.cwd()
  await simulate(calm, async sim => {
    const reports: string[] = []
    const mocks = { report: (names: string) => reports.push(names) }
    sim.process('first', { mocks }, main)
    sim.process('second', { mocks, cwd: dirname(main) }, main)
    assert.throws(() => sim.process('third', { cwd: main }, main), /cwd must name an existing directory/)
    await sim.elapse(100)
    assert.deepEqual(reports.sort(), ['root,root,src', 'src,src,src'])
  })
  assert.equal(process.cwd(), before)
})

for (const [module, expected] of [
  ['commonjs', 'configured'],
  ['esnext', undefined],
])
  test(`imports run in the same order as when tsc compiles to the module format ${module}`, async () => {
    const main = project({
      'main.ts': `import report from 'report'
        process.env.SETTING = 'configured'
        export * from './other'
        import * as all from './settings'
        import { setting } from './settings'
        report([setting, all.setting])`,
      'other.ts': "import './settings'; export const other = 1",
      'settings.ts': 'export const setting = process.env.SETTING',
      'tsconfig.json': tsconfigOf({ module }),
    })
    assert.deepEqual(await reportsOf(main), [[expected, expected]])
  })

for (const [target, expected] of [
  ['es2017', [1, 2, 'got', 'got', ['set']]],
  ['es2022', [undefined, 2, undefined, 'set', []]],
])
  test(`class fields behave as they do when tsc compiles for the target ${target}`, async () => {
    const main = project({
      'main.ts': `import report from 'report'
        const written: string[] = []
        const column = () => {}
        const accessor = () => ({ get: () => 'got', set: (value: string) => written.push(value) })
        class Entity { constructor(values: object) { Object.assign(this, values) } }
        @column class Order extends Entity {
          id!: number
          @column declare total: number
          @accessor injected!: string
          @accessor observed = 'set'
        }
        const { id, total, injected, observed } = new Order({ id: 1, total: 2 })
        report([id, total, injected, observed, written])`,
      'base.json': tsconfigOf({ target, experimentalDecorators: true }),
      'tsconfig.json': '{ "extends": "./base.json" }',
    })
    assert.deepEqual(await reportsOf(main), [expected])
  })

test('the metadata of decorators can mention enums, classes and types from declaration files', async () => {
  const main = project({
    'main.ts': `const types = {}; const Reflect = { metadata: (key, value) => () => void (types[key] = value) }
      import { Order } from './declared'
      import { Color, Size, Database } from './values'
      const inject = () => {}
      @inject class Service { constructor(a: Order, b: Color, c: Size, d: Database) {} }
      require('report')(types['design:paramtypes'].map(type => type.name))`,
    'declared.d.ts': 'export interface Order {}',
    'values.ts': "export enum Color { Red = 'red' }; export enum Size { Small }; export class Database {}",
  })
  assert.deepEqual(await reportsOf(main), [['Object', 'String', 'Number', 'Database']])
})

test('unsupported syntax and native clients are reported as limits of the simulation, with a workaround', async () => {
  for (const source of ['namespace Counter { export let count = 0 }', '@logged class Service {}'])
    await assert.rejects(
      reportsOf(project({ 'main.ts': source, 'tsconfig.json': tsconfigOf({}) })),
      /cannot be simulated: .*main\.ts.*pass the compiled entry point/s,
    )
  const main = project({
    'main.cjs': "require('report')(require('zookeeper'))",
    'node_modules/zookeeper/index.js': '',
  })
  await assert.rejects(reportsOf(main), /cannot be simulated: .*native client zookeeper.*`mocks`/)
  assert.deepEqual(await reportsOf(main, 1, { zookeeper: 'fake' }), ['fake'])
})

test('a failure of the first run shows the ports and the last output of the programs', () =>
  assert.rejects(
    reportsOf(
      project({
        'main.cjs':
          "require('http').createServer().listen(5, '127.0.0.1'); console.error('%s is not set', 'TOPIC')",
      }),
    ),
    /app#1 began to listen on port 5.*last output of the programs:\n.* app#1: TOPIC is not set/s,
  ))

test('a polyfill loads once, and a first load uses up no simulated time and no random number', async () => {
  const main = project({
    'main.cjs': `require('report')({ polyfill: require('core-js'), random: Math.random(), nowMs: Date.now() })`,
    'node_modules/core-js/index.js': 'exports.id = Symbol(Math.random())',
  })
  assert.deepEqual(await reportsOf(main), await reportsOf(main))
})
