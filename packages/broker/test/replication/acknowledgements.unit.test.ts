import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { Acknowledgements, Deadline } from '../../src/replication/acknowledgements.ts'

const timeoutMs = 1_000

/** A request whose batches go to partitions of their own. */
function request() {
  const world = new World(1)
  const { clock } = world.machine('broker').start()
  const deadline = new Deadline(clock, timeoutMs)
  const outcomes: string[] = []
  const append = (name: string, acks: number) => {
    const listeners = { written: () => {}, changed: () => {} }
    const log = {
      safeOffset: 0,
      failure: null,
      onWritten: (written: () => void) => (listeners.written = written),
    }
    const partition = {
      ...{ log, isLeader: true, isr: [1, 2], effectiveMinIsr: 2, highWatermark: 0, inSyncEndOffset: 0 },
      onChange: (changed: () => void) => (listeners.changed = changed),
      advance: () => {},
      wake: () => listeners.changed(),
    }
    const appender = {
      written: () => {},
      settled: (code: number) => outcomes.push(`${name}: ${errorName(code)}`),
    }
    const queue = new Acknowledgements(partition as never, clock, { replacesSilentBrokers: true })
    queue.add(0, appender, { acks, deadline })
    return {
      write: () => {
        log.safeOffset = 1
        listeners.written()
      },
      replicate: () => Object.assign(partition, { highWatermark: 1, inSyncEndOffset: 1 }).wake(),
    }
  }
  return { world, outcomes, append }
}

test('at the deadline of a request, only its unreplicated batches fail, and each is answered once', async () => {
  const { world, outcomes, append } = request()
  const [quick, slow] = [append('quick', -1), append('slow', -1)]
  quick.write()
  slow.write()
  quick.replicate()
  await world.pass(timeoutMs + 1)
  slow.replicate()
  assert.deepEqual(outcomes, ['quick: NONE', 'slow: REQUEST_TIMED_OUT'])
})

test('a batch that is appended after the others have been answered still has a deadline', async () => {
  const { world, outcomes, append } = request()
  const early = append('early', -1)
  early.write()
  early.replicate()
  append('late', -1)
  await world.pass(timeoutMs + 1)
  assert.deepEqual(outcomes, ['early: NONE', 'late: REQUEST_TIMED_OUT'])
})

test('with acks=1, the wait for the own disk has no time limit, but the wait for the followers has', async () => {
  const { world, outcomes, append } = request()
  const batch = append('batch', 1)
  await world.pass(2 * timeoutMs)
  batch.write()
  assert.deepEqual(outcomes, [])
  await world.pass(timeoutMs + 1)
  assert.deepEqual(outcomes, ['batch: REQUEST_TIMED_OUT'])
})
