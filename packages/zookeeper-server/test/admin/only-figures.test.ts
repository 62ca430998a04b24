import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Processes } from '../../../test-support/src/quorum-processes.ts'
import { until } from '../../../test-support/src/until.ts'

const admin = { 'admin.enableServer': 'true', 'admin.serverAddress': '127.0.0.1', 'admin.serverPort': 0 }

for (const [title, settings, status] of [
  [
    'demands a login reports only figures',
    { 'enforce.auth.enabled': 'true', 'enforce.auth.schemes': 'digest' },
    403,
  ],
  ['admits everybody also names znodes and clients', {}, 200],
] as const)
  test(`the AdminServer of a server that ${title}`, async () => {
    await using server = await Processes.configure(1, { config: { ...admin, ...settings } })
    server.start(1)
    const port = () => /Started AdminServer .* port (\d+)/.exec(server.output(1))?.[1]
    await until(
      () => port() !== undefined,
      () => server.output(1),
    )
    const statusOf = async (command: string) =>
      (await fetch(`http://127.0.0.1:${port()}/commands/${command}`)).status
    for (const command of ['dump', 'wchp', 'connections', 'stat_reset'])
      assert.equal(await statusOf(command), status)
    for (const command of ['ruok', 'mntr', 'server_stats']) assert.equal(await statusOf(command), 200)
  })
