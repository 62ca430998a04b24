import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Cluster, GroupConsumer, NonRetriableError, Producer } from '@vivarium/kafka-client'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { readAll } from '../../../test-support/src/simulation/backup-stage.ts'
import { runCommand } from '../run-command.ts'

let servers: TestCluster
let cluster: Cluster
const orders = Array.from({ length: 30 }, (_, id) =>
  JSON.stringify({ id, city: id % 10 === 0 ? 'New York' : 'Paris' }),
)

before(async () => {
  servers = await startCluster()
  cluster = new Cluster({ bootstrapServers: servers.bootstrapServers, logger: false })
})
after(async () => {
  await cluster.close()
  await servers.stop()
})

const vivarium = (name: string, ...argv: string[]) =>
  runCommand(name, [...argv, '--bootstrap-server', servers.bootstrapServers.join()], '', {
    isShortName: true,
  })

/** Fills a topic with the orders, and lets a consumer give up those from New York. */
async function failIn(topic: string, timestampMs = Date.now()): Promise<void> {
  for (const name of [topic, `failed-${topic}`]) await servers.createTopic(name)
  await using producer = new Producer(cluster)
  await producer.send(orders.map(value => ({ topic, value, timestampMs })))
  await using consumer = new GroupConsumer(cluster, { groupId: topic, topics: [topic] })
  const ended = Promise.withResolvers<void>()
  const consuming = consumer.eachRecord(
    ({ value, offset }) => {
      if (offset === orders.length - 1) ended.resolve()
      if (`${value}`.includes('New York')) throw new NonRetriableError('too far')
    },
    { deadLetters: `failed-${topic}` },
  )
  await ended.promise
  await consumer.close()
  await consuming
}

const replayedIn = async (topic: string) => (await readAll(cluster, topic)).slice(orders.length)

test('replay sends dead letters back without their errors, and sends each of them once', async () => {
  await failIn('orders')
  assert.equal(
    (await vivarium('replay', 'failed-orders', '--dry-run')).stdout,
    'Would send 3 records to orders.\n',
  )
  assert.deepEqual(await replayedIn('orders'), [])

  assert.equal((await vivarium('replay', 'failed-orders')).stdout, 'Sent 3 records to orders.\n')
  const { stdout, stderr } = await vivarium('replay', 'failed-orders')
  assert.equal(stdout, 'Sent 0 records.\n')
  assert.match(stderr, /Skipped 3 records that an earlier replay has sent.\nTo send those again, add --all/)
  assert.equal(
    (await vivarium('replay', 'failed-orders', '--all', '--from', '0:1', '--dry-run')).stdout,
    'Would send 2 records to orders.\n',
  )
  assert.deepEqual(
    (await replayedIn('orders')).map(({ value, headers }) => [`${value}`, headers]),
    [0, 10, 20].map(id => [orders[id], []]),
  )
})

test('replay --since selects by the time of the failure, and a header keeps the time of the record', async () => {
  const timestampMs = Date.now() - 3 * 86_400_000
  await failIn('backlog', timestampMs)
  const countSince = async (time: string) =>
    (await vivarium('replay', 'failed-backlog', '--since', time, '--dry-run')).stdout
  assert.equal(await countSince('1d'), 'Would send 3 records to backlog.\n')
  assert.equal(await countSince(new Date(Date.now() + 3_600_000).toISOString()), 'Would send 0 records.\n')
  const [letter] = await readAll(cluster, 'failed-backlog')
  assert.equal(`${new Map(letter!.headers).get('__dlq.errors.timestamp')}`, `${timestampMs}`)
})

test('replay takes a filter, and refuses records that name no topic', async () => {
  await failIn('visits')
  assert.equal(
    (await vivarium('replay', 'failed-visits', '--filter', 'id > 5')).stdout,
    'Sent 2 records to visits.\n',
  )
  const { exitCode, stderr } = await vivarium('replay', 'visits')
  assert.equal(exitCode, 1)
  assert.match(stderr, /offset 0 of visits-0 does not name the topic it failed in/)
})

test('neither a filtered replay nor a copy to another topic hides letters from the next replay', async () => {
  await failIn('loans')
  await servers.createTopic('attic')
  const replay = async (...argv: string[]) => (await vivarium('replay', 'failed-loans', ...argv)).stdout
  assert.equal(await replay('--to', 'attic'), 'Sent 3 records to attic.\n')
  assert.equal(await replay('--to', 'attic'), 'Sent 0 records.\n')
  assert.equal(await replay('--filter', 'id == 10'), 'Sent 1 record to loans.\n')
  assert.equal(await replay('--to', 'loans'), 'Sent 2 records to loans.\n')
  assert.equal(await replay(), 'Sent 0 records.\n')
  assert.deepEqual(
    (await replayedIn('loans')).map(({ value }) => `${value}`),
    [10, 0, 20].map(id => orders[id]),
  )
})

test('replay refuses a mistyped topic, and offsets that the topic does not have', async () => {
  await failIn('parcels')
  const refusals: [string[], RegExp][] = [
    [['failed-parcel'], /'failed-parcel' does not exist; did you mean failed-parcels/],
    [['failed-parcels', '--to', 'parcel'], /'parcel' does not exist; did you mean parcels/],
    [['failed-parcels', '--from', '1:0'], /failed-parcels has no partition 1/],
    [['failed-parcels', '--from', '0:4'], /failed-parcels ends at 0:3/],
  ]
  for (const [argv, message] of refusals) {
    const { exitCode, stderr } = await vivarium('replay', ...argv)
    assert.match(stderr, message)
    assert.equal(exitCode, 1)
  }
  assert.deepEqual(await replayedIn('parcels'), [])
})

test('consume prints only the records that match its filter, also among the last ones', async () => {
  await servers.createTopic('trips')
  await servers.produce('trips', orders)
  const found = async (...argv: string[]) =>
    (await vivarium('consume', 'trips', ...argv)).stdout
      .split('\n')
      .flatMap(line => (line ? JSON.parse(line).id : []))
  assert.deepEqual(await found('--filter', 'city="New York"', '--until-end'), [0, 10, 20])
  assert.deepEqual(await found('--filter', 'id >= 25 && offset < 27', '--until-end'), [25, 26])
  assert.deepEqual(await found('--filter', 'york', '-n', '2'), [0, 10])
  assert.deepEqual(await found('--filter', 'york', '--last', '2'), [10, 20])
  assert.match(
    (await vivarium('consume', 'trips', '--filter', 'town=Paris', '-e')).stderr,
    /Found no field "town"/,
  )
})

test('a filter is refused where it would skip records of a group, or could not see their fields', async () => {
  await servers.createTopic('encoded')
  await new Producer(cluster).send({ topic: 'encoded', value: Buffer.from([0, 0, 0, 0, 1, 2, 97]) })
  assert.match(
    (await vivarium('consume', 'encoded', '--filter', 'a', '-g', 'billing')).stderr,
    /would skip the other records/,
  )
  assert.match(
    (await vivarium('consume', 'encoded', '--filter', 'a', '-e')).stderr,
    /No schema registry.*add --raw/,
  )
  assert.match(
    (await vivarium('consume', 'encoded', '--filter', 'a', '-e', '--raw')).stderr,
    /total of 1 messages/,
  )
})
