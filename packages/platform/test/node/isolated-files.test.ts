import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

// Opening a FIFO blocks as a call to a hanging mount does.
const program = `
  import { nodeDisk } from ${JSON.stringify(new URL('../../src/node/index.ts', import.meta.url).href)}
  const [folder] = process.argv.slice(1)
  const files = nodeDisk.isolated(1_500)
  const opened = Array.from({ length: 10 }, () => files.open(folder + '/fifo', 'read').catch(error => error.code))
  await nodeDisk.replaceFile(folder + '/log', 'written')
  console.log(String(await nodeDisk.readFile(folder + '/log')), ...new Set(await Promise.all(opened)))
  process.exit(0)
`

test('calls to a mount that hangs time out, and block neither other files nor the exit of the process', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'isolated-'))
  t.after(() => rm(folder, { recursive: true }))
  execFileSync('mkfifo', [join(folder, 'fifo')])
  const child = spawn(process.execPath, ['--input-type=module', '-e', program, folder])
  t.after(() => child.kill('SIGKILL'))
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (output += text))
  await once(child, 'close')
  assert.equal(output, 'written ETIMEDOUT\n')
})
