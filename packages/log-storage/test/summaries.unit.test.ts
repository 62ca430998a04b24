import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionLog } from '../src/index.ts'
import { batch, SimulatedDirectory, valuesFrom } from './simulated-directory.ts'

const producer = { producerId: 7, producerEpoch: 0 }

/** A directory after a graceful shutdown, with a log of several segments and epochs, and an empty one. */
async function closedDirectory(): Promise<SimulatedDirectory> {
  const directory = new SimulatedDirectory(1)
  const logs = await directory.open()
  const log = await directory.run(logs.create('t', 0))
  await directory.run(logs.create('empty', 0))
  await directory.run(log.setTopicId('A'.repeat(22)))
  for (let i = 0; i < 40; i++)
    log.appendAsLeader(batch([`v${i}`], { ...producer, baseSequence: i }, 1000 + i), i >> 4, 'client')
  await directory.run(log.written())
  log.highWatermark = 30
  await directory.run(logs.close())
  directory.machine.kill()
  return directory
}

/** Starts again. Returns the logs, and the files in their directories that were opened or read for that. */
async function restart(directory: SimulatedDirectory) {
  const opening = directory.beginToOpen()
  const { disk } = directory.doors
  const { open, readFile } = disk
  const paths: string[] = []
  const noted = (path: string) => {
    if (/^\/logs\/.*\//.test(path)) paths.push(path)
    return path
  }
  disk.open = (path, mode) => open(noted(path), mode)
  disk.readFile = path => readFile(noted(path))
  const logs = await directory.run(opening)
  return { logs, log: logs.get('t', 0)!, touched: [...paths] }
}

async function describe(directory: SimulatedDirectory, log: PartitionLog) {
  const { topicId, logStartOffset, logEndOffset, highWatermark, recoveryPoint, sizeBytes } = log
  return {
    offsets: { topicId, logStartOffset, logEndOffset, highWatermark, recoveryPoint, sizeBytes },
    epochs: log.leaderEpochs.entries,
    producers: log.producers.encode(),
    segments: log.segments.map(one => [
      one.baseOffset,
      one.nextOffset,
      one.largestTimestampMs,
      one.isSettled,
    ]),
    found: await directory.run(log.offsetForTimestamp(1025)),
    values: await directory.run(valuesFrom(log, 0)),
  }
}

test('after a graceful shutdown, no file of a log is opened before it is used', async () => {
  const directory = await closedDirectory()
  for (let start = 0; start < 2; start++) {
    const { logs, touched } = await restart(directory)
    assert.deepEqual(touched, [])
    await directory.run(logs.close())
    directory.machine.kill()
  }
})

test('a log is the same with its summary as with a damaged one', async () => {
  const [lazy, eager] = [await closedDirectory(), await closedDirectory()]
  const { disk } = eager.machine
  disk.install('/logs/.log-summaries', disk.textOf('/logs/.log-summaries')!.replace('"epoch":2', '"epoch":3'))
  const [resumed, read] = [await restart(lazy), await restart(eager)]
  assert.notDeepEqual(read.touched, [])
  assert.deepEqual(await describe(lazy, resumed.log), await describe(eager, read.log))
})

test('a summary is ignored if a file of its log has changed', async () => {
  const directory = await closedDirectory()
  directory.machine.disk.install('/logs/t-0/leader-epoch-checkpoint', '0\n1\n5 0\n')
  const { log, touched } = await restart(directory)
  assert.equal(log.leaderEpochs.latest, 5)
  assert.ok(touched.every(path => path.startsWith('/logs/t-0/')))
})

test('logs that were opened from summaries take records, and keep them through a crash', async () => {
  const directory = await closedDirectory()
  const { logs, log } = await restart(directory)
  const retried = log.appendAsLeader(batch(['v39'], { ...producer, baseSequence: 39 }), 3, 'client')
  assert.ok(retried.isDuplicate)
  for (const each of logs.partitions()) {
    each.appendAsLeader(batch(['new']), 3, 'client')
    await directory.run(each.flush())
  }
  directory.machine.losePower()
  const again = await restart(directory)
  assert.deepEqual(await directory.run(valuesFrom(again.log, 39)), ['39:v39', '40:new'])
  assert.deepEqual(await directory.run(valuesFrom(again.logs.get('empty', 0)!, 0)), ['0:new'])
})
