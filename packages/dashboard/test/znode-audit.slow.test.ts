import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { Processes } from '../../test-support/src/quorum-processes.ts'
import { ServerProcess } from '../../test-support/src/server-process.ts'
import { until } from '../../test-support/src/until.ts'
import { ZnodeAudit } from '../src/server/znodes/znode-audit.ts'

test('the monitor publishes the audit log, and the znode page finds who changed a znode', async () => {
  await using parts = new AsyncDisposableStack()
  const folder = parts.use(await temporaryFolder()).path
  const auditFile = join(folder, 'zookeeper_audit.log')
  const server = parts.use(
    await Processes.configure(1, { config: { 'audit.enable': 'true', 'auditlog.file': auditFile } }),
  )
  await server.restart([1])
  const { bootstrapServers } = parts.use(await startCluster())
  const cluster = parts.use(new Cluster({ bootstrapServers }))
  const audit = new ZnodeAudit(cluster)
  assert.deepEqual(await audit.changesOf('/a'), { isAudited: false, changes: [] })

  const zk = parts.use(await server.client({ auth: [{ scheme: 'digest', auth: 'anna:secret' }] }))
  await zk.create('/a')
  await zk.create('/ab')
  await zk.setAcl('/a', [{ perms: 31, id: { scheme: 'digest', id: 'bert:c2VjcmV0' } }])
  await assert.rejects(zk.setData('/a', 'x'))
  const refusal = /,\d{3} ERROR audit\.Slf4jAuditLogger: session=0x\w+\tuser=127.0.0.1,anna\t/
  await until(async () => refusal.test(await readFile(auditFile, 'utf8')), 'the refusal is not audited')
  assert.doesNotMatch(server.output(1), /operation=/)

  // The second server has its audit events in its ordinary log, as Apache's have by default.
  const logFile = join(folder, 'server-2.log')
  const prefix = `${new Date().toISOString()} [myid:2] - INFO  [CommitProcWorkThread-1:o.a.z.a.`
  const event = 'session=0x1\tuser=cora\tip=10.0.0.1\toperation=delete\tznode=/old\tresult=success'
  await writeFile(logFile, `${prefix}Slf4jAuditLogger@35] - ${event}\n${prefix}Other@1] - ordinary\n`)
  const servers = [
    { name: 'server-1', address: server.connect, auditFile },
    { name: 'server-2', address: server.connect, logFile, auditFile: logFile },
  ]
  const config = join(folder, 'monitor.json')
  await writeFile(
    config,
    JSON.stringify({ servers, bootstrapServers: [bootstrapServers].flat(), stateDirectory: folder }),
  )
  const main = join(import.meta.dirname, '../../monitor/src/main.ts')
  const monitor = new ServerProcess(process.execPath, [main, config])
  parts.defer(() => monitor.stop())

  const changesOf = async (path: string, modifiedMs?: number) =>
    (await audit.changesOf(path, modifiedMs).catch(() => ({ changes: [] }))).changes.map(
      ({ server: name, user, operation, result, acl = '' }) =>
        `${name} ${user} ${operation} ${result} ${acl}`.trim(),
    )
  await until(
    async () => (await changesOf('/a')).length === 3 && (await changesOf('/old')).length === 1,
    () => monitor.output,
  )
  const expected = [
    'server-1 127.0.0.1,anna setData failure',
    'server-1 127.0.0.1,anna setAcl success digest:bert:x:cdrwa',
    'server-1 127.0.0.1,anna create success',
  ]
  assert.deepEqual(await changesOf('/a'), expected)
  assert.deepEqual(await changesOf('/old'), ['server-2 cora delete success'])
  for await (const [first] of readTopics(cluster, [{ topic: 'zookeeper-logs', last: Infinity }])) {
    assert.equal(JSON.parse(`${first!.value}`).message, 'ordinary')
    break
  }

  const producer = parts.use(new Producer(cluster))
  await producer.send(Array.from({ length: 10_000 }, () => ({ topic: 'zookeeper-audit', value: 'later' })))
  assert.deepEqual(await changesOf('/a'), [])
  assert.deepEqual(await changesOf('/a', Number((await zk.exists('/ab'))!.mtime)), expected)
})
