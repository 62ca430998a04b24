import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'

const skip = process.platform !== 'linux' && 'needs Linux'

/**
 * Leaves two file descriptors free, and connects to its own server, so that the accepted connection takes
 * the last descriptor. The shortage ends in the same turn of the event loop, before any timer can fire.
 */
const program = `
  import { closeSync, openSync } from 'node:fs'
  import { connect, createServer } from 'node:net'
  import { watchOpenFiles } from ${JSON.stringify(import.meta.resolve('../../src/node/open-files.ts'))}
  const problems = watchOpenFiles({ error: console.log })
  const files = []
  const server = createServer(() =>
    process.nextTick(() => {
      for (const file of files) closeSync(file)
      console.log(problems().length, 'problem')
      process.exit()
    }),
  )
  server.listen(0, '127.0.0.1', () => {
    console.log('started')
    try {
      for (;;) files.push(openSync('/dev/null', 'r'))
    } catch {
      for (const file of files.splice(-2)) closeSync(file)
    }
    connect(server.address().port, '127.0.0.1')
  })`

test('a server reports running out of file descriptors even if the shortage ends immediately', {
  skip,
}, async () => {
  const node = [process.execPath, '--input-type=module', '--eval', program]
  const { stdout } = await promisify(execFile)('sh', ['-c', 'ulimit -n 100; exec "$0" "$@"', ...node])
  assert.match(stdout, /limit of 100 open files.*ulimit -n/)
  assert.match(stdout, /^1 problem$/m)
})
