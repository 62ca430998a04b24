import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

const inNamespace = ['--map-root-user', '--mount']
const skip = spawnSync('unshare', [...inNamespace, 'true']).status !== 0 && 'needs user namespaces'

test('the error for a data directory on a read-only file system explains the cause', { skip }, t => {
  const disk = mkdtempSync(join(tmpdir(), 'read-only-'))
  t.after(() => rmSync(disk, { recursive: true }))
  const program = `
    import { nodeDisk } from ${JSON.stringify(import.meta.resolve('../../src/node/disk.ts'))}
    import { lockDirectory } from ${JSON.stringify(import.meta.resolve('../../src/server-directory.ts'))}
    for (const path of process.argv.slice(1))
      await lockDirectory(nodeDisk, { key: 'log.dirs', path, where: 'file' }).catch(error => console.log(error.message))`
  const paths = [disk, join(disk, 'kafka'), join(disk, 'kafka', 'data')]
  const node = [process.execPath, '--input-type=module', '--eval', program, ...paths]
  const mountAndRun = ['sh', '-c', 'mount -t tmpfs -o ro disk "$0" && exec "$@"', disk]
  const { stdout, stderr } = spawnSync('unshare', [...inNamespace, ...mountAndRun, ...node], {
    encoding: 'utf8',
  })
  assert.equal(stdout.match(/is on a read-only file system.*ReadWritePaths=/g)?.length, 3, stdout + stderr)
})
