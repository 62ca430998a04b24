import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { isServerCommand, serverArguments } from '../../src/programs.ts'

const root = fileURLToPath(new URL('../../../..', import.meta.url))
const source = 'packages/zookeeper-server/src/main.ts'
const bundle = 'node_modules/.cache/servers/zookeeper-server.mjs'
const stamp = 'node_modules/.cache/servers/.bundled-from'
const setupTime = new Date('2026-01-01T12:00:00Z')
const before = new Date('2026-01-01T11:00:00Z')
const after = new Date('2026-01-01T13:00:00Z')

/** Creates a clone after its setup, with a server that prints from which file it was started. */
function clone(t: TestContext): { at(path: string): string; start(): string } {
  const folder = mkdtempSync(join(tmpdir(), "vivarium's clone (é)-"))
  t.after(() => rmSync(folder, { recursive: true, force: true }))
  const at = (path: string) => join(folder, path)
  cpSync(join(root, 'bin'), at('bin'), { recursive: true })
  for (const path of [source, bundle, stamp]) {
    mkdirSync(dirname(at(path)), { recursive: true })
    writeFileSync(at(path), `console.log('${path}')\n`)
    utimesSync(at(path), setupTime, setupTime)
  }
  symlinkSync(join(root, 'node_modules', 'node'), at('node_modules/node'))
  for (const path of [source, dirname(source)]) utimesSync(at(path), before, before)
  return {
    at,
    start: () => execFileSync(at('bin/zookeeper-server-start.sh'), ['zoo.cfg'], { encoding: 'utf8' }).trim(),
  }
}

test('a start script runs the bundle that the setup made', t => {
  assert.equal(clone(t).start(), bundle)
})

test('if a source has changed since the setup, the sources are run', t => {
  const changed = clone(t)
  utimesSync(changed.at(source), after, after)
  assert.equal(changed.start(), source)
  const gone = clone(t)
  utimesSync(gone.at(dirname(source)), after, after)
  assert.equal(gone.start(), source)
})

test('without a bundle, the sources are run', t => {
  const { at, start } = clone(t)
  rmSync(dirname(at(bundle)), { recursive: true })
  assert.equal(start(), source)
})

test('a broker starts with 16 file I/O threads unless the operator has configured the number', t => {
  const { at } = clone(t)
  writeFileSync(join(at(dirname(bundle)), 'broker.mjs'), 'console.log(process.env.UV_THREADPOOL_SIZE)')
  const commands = [
    [at('bin/kafka-server-start.sh')],
    [process.execPath, join(root, 'packages/cli/src/main.ts'), 'kafka-server-start'],
  ] as const
  for (const [command, ...args] of commands) {
    const threadsWith = (UV_THREADPOOL_SIZE: string) => {
      const env = { ...process.env, VIVARIUM_SERVERS: at(dirname(bundle)), UV_THREADPOOL_SIZE }
      return execFileSync(command, [...args, 'server.properties'], { env, encoding: 'utf8' })
    }
    assert.deepEqual([threadsWith(''), threadsWith('32')], ['16\n', '32\n'], command)
  }
})

test('a stop script signals the server, but not another program that has the server’s file as an argument', {
  skip: spawnSync('ps').error && 'needs ps',
}, async t => {
  const { at } = clone(t)
  // Other servers of this user get the signal too, and ignore it.
  const program = "process.on('SIGURG', () => process.exit(7)); process.stdin.resume(); console.log()"
  writeFileSync(at(bundle), program)
  utimesSync(at(bundle), setupTime, setupTime)
  const server = spawn(at('bin/zookeeper-server-start.sh'), ['zoo.cfg'])
  const editor = spawn('sh', ['-c', 'trap "exit 7" URG; echo; read line; exit 0', at(bundle), 'zoo.cfg'])
  t.after(() => [server, editor].map(child => child.kill('SIGKILL')))
  await Promise.all([server, editor].map(child => once(child.stdout, 'data')))
  const exits = Promise.all([server, editor].map(async child => (await once(child, 'exit'))[0]))
  execFileSync(at('bin/zookeeper-server-stop.sh'), { env: { ...process.env, SIGNAL: 'URG', COLUMNS: '20' } })
  editor.stdin.end()
  assert.deepEqual(await exits, [7, 0])
})

test('in an installed package, the stop commands ignore a program that only has the server’s file as an argument', () => {
  const args = serverArguments('broker', true)
  const isBroker = (...words: string[]) =>
    isServerCommand([...words, 'server.properties'].join(' '), 'broker')
  assert.ok(isBroker('/opt/my tools/node', ...args))
  assert.ok(!isBroker('vim', args.at(-1)!))
  assert.ok(!isBroker('node', 'lint.js', args.at(-1)!))
})

test('the bash completion script works wherever the repository is cloned', {
  skip: spawnSync('bash', ['--version']).error && 'needs bash',
}, () => {
  const script =
    'eval "$(bin/vivarium completion bash)"; COMP_LINE="vivarium doc" COMP_POINT=12 _vivarium; echo $COMPREPLY'
  assert.equal(execFileSync('bash', ['-c', script], { cwd: root, encoding: 'utf8' }), 'doctor\n')
})

test('vivarium prints its version and a list of commands', () => {
  const vivarium = (option: string) =>
    execFileSync(join(root, 'bin', 'vivarium'), [option], { encoding: 'utf8' })
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  assert.equal(vivarium('--version'), `${version} (ZooKeeper 3.9, Kafka 3.9)\n`)
  const entries = vivarium('commands')
    .split('\n')
    .filter(line => line.startsWith('  '))
  assert.ok(entries.length > 10)
  const columns = new Set(entries.map(line => /^ {2}[a-zA-Z0-9-]+(, [a-z-]+)* +/.exec(line)![0].length))
  assert.equal(columns.size, 1)
  for (const line of entries) assert.match(line, / {2}[A-Z]/)
})
