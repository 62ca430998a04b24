import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batch, SimulatedDirectory, valuesFrom } from './simulated-directory.ts'

test('a log serves no record while damage keeps it from rebuilding its producer state', async () => {
  const machine = new SimulatedDirectory(1)
  machine.isScrubbed = true
  const directory = await machine.open()
  const written = await machine.run(directory.create('t', 0))
  for (const value of ['first', 'second', 'third', 'fourth'])
    written.appendAsLeader(batch([value]), 0, 'client')
  await machine.run(written.flush())
  const { disk } = machine.machine
  const path = '/logs/t-0/00000000000000000000.log'
  const bytes = Buffer.from(disk.image().get(path)!)
  bytes.write('broken', bytes.indexOf('second'))
  machine.machine.kill()
  disk.tamper(path, bytes)

  const log = (await machine.open()).get('t', 0)!
  // A verification finds nothing wrong with the transaction index, so only the producer state is unknown.
  await machine.run(log.verify(log.segments[0]!))
  assert.ok(log.isDamaged)
  assert.deepEqual(await machine.run(valuesFrom(log, 0)), [])
})
