// Checks for `helm test` that a release serves its clients.
import { randomUUID } from 'node:crypto'
import { ToolError } from '@vivarium/cli/internal'
import { Admin, Producer, readTopics, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { nodeNetwork } from '@vivarium/platform/node'
import { problemOf, useZooKeeper } from './checks.ts'
import { brokerCountIn, type TaskContext } from './task.ts'

const topic = 'vivarium-helm-test'
const timeoutMs = 10_000
const retryForMs = 60_000

export async function smokeTest(context: TaskContext): Promise<void> {
  const { BOOTSTRAP_SERVERS, BROKER_COUNT, ENSEMBLE, SERVICES } = context.env
  const checks = new Map<string, () => Promise<void>>()
  for (const address of ENSEMBLE?.split(',') ?? [])
    checks.set(`${address} opens a session and is in sync`, () => useZooKeeper(context, address))
  if (BROKER_COUNT) checks.set('every broker stores and returns a record', () => useBrokers(context))
  else if (BOOTSTRAP_SERVERS)
    checks.set('the watched cluster responds', async () => (await context.connect()).close())
  for (const address of SERVICES?.split(',') ?? [])
    checks.set(`${address} has a ready pod`, () => reach(address))

  const deadlineMs = performance.now() + retryForMs
  let failures = 0
  for (const [title, check] of checks) {
    const problem = await problemOf(check, deadlineMs)
    context.report(problem === null ? `ok: ${title}` : `FAILED: ${title}: ${problem}`)
    if (problem !== null) failures++
  }
  if (failures > 0)
    throw new ToolError(`${failures} of ${checks.size} checks failed. Fix: see kubectl get pods`)
}

async function useBrokers(context: TaskContext): Promise<void> {
  const count = brokerCountIn(context, 'BROKER_COUNT')
  await using cluster = await context.connect()
  const admin = new Admin(cluster)
  const { brokers } = await admin.describeCluster()
  if (brokers.length < count) throw new ToolError(`only ${brokers.length} of ${count} brokers are registered`)
  if (!(await admin.listTopics()).includes(topic))
    await admin.createTopics([{ name: topic, partitions: count, replicationFactor: -1 }])
  const { partitions } = (await admin.describeTopics([topic]))[0]!
  const records = partitions.map((_, partition) => ({ topic, partition, key: randomUUID(), value: 'test' }))
  await using producer = new Producer(cluster)
  await producer.send(records)
  const unread = new Set<string>(records.map(({ key }) => key))
  for await (const batch of readTopics(cluster, [{ topic, last: Number.POSITIVE_INFINITY }], {
    untilEnd: true,
  }))
    for (const { key } of batch) unread.delete(String(key))
  if (unread.size > 0) throw new ToolError(`${unread.size} of ${records.length} records did not come back`)
  await admin.deleteTopics([topic]).catch((error: Error) => {
    if (!(error instanceof ServerError && error.code === errorCode.TOPIC_DELETION_DISABLED)) throw error
    context.report(`The topic ${topic} stays, because the brokers delete no topics.`)
  })
}

/** A Service refuses connections unless one of its pods passes its readiness probe. */
async function reach(address: string): Promise<void> {
  const [host, port] = address.split(':')
  const connection = await nodeNetwork.connect({ host: host!, port: Number(port) }, { timeoutMs })
  connection.destroy()
}
