import assert from 'node:assert/strict'
import { test } from 'node:test'
import { updateMetadataType } from '@vivarium/kafka-protocol'
import { silentLog } from '@vivarium/platform'
import { World } from '@vivarium/simulator'
import { EarlyRequests } from '../../src/requests/early-requests.ts'

const onlyBrokers = { type: updateMetadataType.partial, topicStates: [], ungroupedPartitionStates: [] }

async function earlyRequests(topics: { exist: boolean | Error }) {
  const world = new World(1)
  const { clock } = world.machine('10.0.0.1').start()
  const hasTopics = async () => {
    if (topics.exist instanceof Error) throw topics.exist
    return topics.exist
  }
  const requests = new EarlyRequests({ clock, log: silentLog, hasTopics })
  await requests.start()
  return { world, requests }
}

test('clients are not served before the controller sends the topics, however long that takes', async () => {
  const { world, requests } = await earlyRequests({ exist: true })
  requests.onMetadataUpdate(onlyBrokers)
  const tooEarly = assert.rejects(requests.wait(100), /no controller has sent the cluster metadata/)
  await world.pass(60_000)
  await tooEarly
  assert.equal(requests.isClusterKnown, false)

  const inTime = requests.wait(100)
  const partition = { topicName: 'orders', topicId: '', partitionStates: [] }
  requests.onMetadataUpdate({ ...onlyBrokers, topicStates: [partition] })
  await inTime
})

test('clients are served if the topics were deleted before the controller sent them', async () => {
  const topics: { exist: boolean | Error } = { exist: true }
  const { world, requests } = await earlyRequests(topics)
  requests.onMetadataUpdate(onlyBrokers)
  topics.exist = new Error('ZooKeeper is away')
  await world.pass(9_000)
  assert.equal(requests.isClusterKnown, false)
  const waiting = requests.wait(100)
  topics.exist = false
  await world.pass(4_000)
  await waiting
})

test('clients are served at once if the full list is empty, because the last topic is being deleted', async () => {
  const { requests } = await earlyRequests({ exist: true })
  requests.onMetadataUpdate({ ...onlyBrokers, type: updateMetadataType.full })
  assert.equal(requests.isClusterKnown, true)
})

test('clients of a new cluster are served as soon as the controller has sent the brokers', async () => {
  const { requests } = await earlyRequests({ exist: false })
  const waiting = requests.wait(100)
  requests.onMetadataUpdate(onlyBrokers)
  await waiting
})

test('a broker that shuts down disconnects waiting clients immediately', async () => {
  const { requests } = await earlyRequests({ exist: true })
  const before = assert.rejects(requests.wait(100), /shutting down/)
  requests.stop()
  await before
  await assert.rejects(requests.wait(100), /shutting down/)
})
