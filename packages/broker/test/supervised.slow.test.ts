import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../test-support/src/free-ports.ts'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { sourceFlags } from '../../test-support/src/server-process.ts'
import { until } from '../../test-support/src/until.ts'

const main = fileURLToPath(new URL('../src/main.ts', import.meta.url))
const skip = process.platform !== 'linux' && 'needs Linux'

test('a broker tells systemd when it is ready, and reports its open file limit when it runs out of file descriptors', {
  skip,
}, async t => {
  await using cluster = await InspectableCluster.start(0)
  const [port, pages] = await freePorts(2)
  const settings = await cluster.writeSettings(7, [
    `listeners=PLAINTEXT://127.0.0.1:${port}`,
    `vivarium.http.port=${pages}`,
  ])
  const notified = join(cluster.folder, 'notified')
  writeFileSync(join(cluster.folder, 'systemd-notify'), '#!/bin/sh\necho "$1" >"$NOTIFY_SOCKET"', {
    mode: 0o755,
  })
  const env = { ...process.env, NOTIFY_SOCKET: notified, PATH: `${cluster.folder}:${process.env.PATH}` }
  const broker = spawn(
    'sh',
    ['-c', 'ulimit -n 300; exec "$0" "$@"', process.execPath, ...sourceFlags, main, settings],
    { env },
  )
  t.after(() => broker.kill('SIGKILL'))
  let log = ''
  broker.stdout.on('data', text => {
    log += text
  })
  await until(
    () => existsSync(notified) && readFileSync(notified, 'utf8') === '--ready\n',
    () => log,
  )
  assert.equal((await fetch(`http://127.0.0.1:${pages}/ready`)).status, 200)

  const sockets = Array.from({ length: 300 }, () => connect(port!, '127.0.0.1').on('error', () => {}))
  await until(
    () => /ERROR .*limit of 300 open files.*ulimit -n/.test(log),
    () => log,
  )
  for (const socket of sockets) socket.destroy()
  const health = () => fetch(`http://127.0.0.1:${pages}/health`).then(page => page.text(), String)
  await until(
    async () => /limit of 300 open files/.test(await health()),
    () => log,
  )
})
