import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { LogSlice } from '@vivarium/log-storage'
import type { Clock, Connection, DiskFile } from '@vivarium/platform'
import { UnsentBytes } from '@vivarium/platform/internal/base'
import { World } from '@vivarium/simulator'
import { sendWithStored } from '../src/network/stored-records.ts'
import { BlockPool } from '../src/requests/block-pool.ts'
import { ResponseMemory } from '../src/requests/response-memory.ts'

const socketBytes = 100_000

const memoryOn = (clock: Clock) =>
  new ResponseMemory(new BlockPool(2 ** 24), new UnsentBytes(clock, 2 ** 24), {} as Connection)

/** Sends a megabyte over a socket that takes `socketBytes` at a time, and has room again after `drainMs`. */
async function send(drainMs: number): Promise<{ fromFile: number; releasedMs: number }> {
  const world = new World(1)
  const { clock } = world.machine('10.0.0.1').start()
  const content = world.chance.bytes(1_000_000)
  const received: Buffer[] = []
  const outcome = { fromFile: 0, releasedMs: Number.NaN }
  let pendingWrites = 0
  const write = (bytes: Uint8Array, onDone?: () => void) => {
    received.push(Buffer.from(bytes))
    pendingWrites++
    clock.after(drainMs, () => {
      pendingWrites--
      onDone?.()
    })
    return true
  }
  const sendFile: Connection['sendFile'] = (head, { position, length }) => {
    if (pendingWrites > 0) return 0
    const part = content.subarray(position, position + Math.min(length, socketBytes))
    received.push(Buffer.from(head), part)
    outcome.fromFile += part.length
    return head.length + part.length
  }
  const file = { read: async (into, position) => content.copy(into, 0, position) } as DiskFile
  const release = () => {
    outcome.releasedMs = world.nowMs
  }
  const memory = memoryOn(clock)
  const records = memory.reserve({ file, position: 0, length: content.length, release } as LogSlice)
  const [head, tail] = [Buffer.from('head'), Buffer.from('tail')]
  const connection = { write, writeNow: write, sendFileInBackground: sendFile } as unknown as Connection
  const sent = sendWithStored(connection, [head, records, tail], memory.finish()!, clock)
  await world.pass(5_000)
  await sent
  assert.ok(Buffer.concat(received).equals(Buffer.concat([head, content, tail])))
  return outcome
}

test('records keep going from the file to a socket that drains', async () => {
  assert.ok((await send(1)).fromFile > 950_000)
})

test('a client that reads slowly gets the rest from memory, and keeps no file open', async () => {
  assert.deepEqual(await send(1_000), { fromFile: socketBytes, releasedMs: 100 })
})

/** Starts to send ten bytes without sendfile, from a file that has `fileBytes` of them. */
function sendFromMemory(t: TestContext, fileBytes: number) {
  const { clock } = new World(1).machine('10.0.0.1').start()
  const file = { read: async () => fileBytes } as unknown as DiskFile
  const memory = memoryOn(clock)
  const records = memory.reserve({ file, position: 0, length: 10, release: () => {} } as LogSlice)
  const parts = memory.finish()!
  const release = t.mock.method(parts, 'release')
  const connection = { write: t.mock.fn<Connection['write']>(), destroy: t.mock.fn() }
  const sent = sendWithStored(connection as unknown as Connection, [records], parts, clock)
  return { ...connection, release, sent }
}

test('the memory of a response is released only when the connection has written it', async t => {
  const { write, release, sent } = sendFromMemory(t, 10)
  await sent
  assert.equal(release.mock.callCount(), 0)
  const [, onWritten] = write.mock.calls.at(-1)!.arguments
  onWritten!()
  assert.equal(release.mock.callCount(), 1)
})

test('a response that cannot be completed closes its connection', async t => {
  const { destroy, sent } = sendFromMemory(t, 9)
  await assert.rejects(sent, /truncated/)
  assert.equal(destroy.mock.callCount(), 1)
})
