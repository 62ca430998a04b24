// Logs on a disk with Windows' rules. macOS shares the one that names ignore case.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batch, SimulatedDirectory, valuesFrom } from './simulated-directory.ts'

function onWindows(): SimulatedDirectory {
  const machine = new SimulatedDirectory(1)
  machine.machine.disk.followWindows()
  return machine
}

test('topics whose names differ only in case never share a directory', async () => {
  const machine = onWindows()
  let directory = await machine.open()
  const log = await machine.run(directory.create('orders', 0))
  log.appendAsLeader(batch(['tea']), 0, 'client')
  await machine.run(directory.close())
  directory = await machine.open()
  await assert.rejects(
    machine.run(directory.create('Orders', 0)),
    /directory of orders-0, because this file system ignores case/,
  )
  await machine.run(directory.delete('Orders', 0, 'a'.repeat(32)))
  assert.deepEqual(await machine.run(valuesFrom(directory.get('orders', 0)!, 0)), ['0:tea'])

  await machine.run(directory.delete('orders', 0, 'b'.repeat(32)))
  assert.equal((await machine.run(directory.create('Orders', 0))).logEndOffset, 0)
})

test('a partition is deleted while it is read', async () => {
  const machine = onWindows()
  const directory = await machine.open()
  const log = await machine.run(directory.create('t', 0))
  for (let i = 0; i < 50; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
  await machine.run(log.written())
  const reading = log.read(0, 1e6, log.logEndOffset)
  await machine.run(Promise.all([reading, directory.delete('t', 0, 'a'.repeat(32))]))
  await machine.world.pass(1_000)
  assert.deepEqual(
    [[...machine.machine.disk.image().keys()].filter(path => path.includes('t-0')), machine.failures],
    [[], []],
  )
})
