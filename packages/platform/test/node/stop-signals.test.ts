import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { test } from 'node:test'

const module = import.meta.resolve('../../src/node/index.ts')
/** Takes a while to stop: until its input ends. */
const program = `
  import { stopOnSignal } from ${JSON.stringify(module)}
  const closed = new Promise(resolve => process.stdin.on('end', resolve).resume())
  stopOnSignal(signal => (console.log(signal), closed), error => { throw error })
  console.log('started')`

async function start(env: Record<string, string> = {}) {
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program], {
    env: { ...process.env, VIVARIUM_NOHUP: '', ...env },
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  let output = ''
  const says = async (text: string) => {
    while (!output.includes(text)) output += await new Promise(resolve => child.stdout.once('data', resolve))
  }
  await says('started')
  return { child, says }
}

const endOf = (child: ChildProcess) =>
  new Promise(resolve => child.once('exit', (code, signal) => resolve(signal ?? code)))

test('a server shuts down gracefully on Ctrl-C, kill and a terminal hangup, and a second signal does not interrupt that', async () => {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    const { child, says } = await start()
    const end = endOf(child)
    child.kill(signal)
    await says(signal)
    for (const second of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) child.kill(second)
    child.stdin.end()
    assert.equal(await end, 0)
  }
})

test('a server that was started with nohup outlives its terminal', async () => {
  const { child, says } = await start({ VIVARIUM_NOHUP: 'true' })
  const end = endOf(child)
  child.kill('SIGHUP')
  child.kill('SIGTERM')
  await says('SIGTERM')
  child.stdin.end()
  assert.equal(await end, 0)
})
