import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batch, SimulatedDirectory } from './simulated-directory.ts'

async function logOfFive() {
  const machine = new SimulatedDirectory(1)
  const directory = await machine.open()
  const log = await machine.run(directory.create('t', 0))
  for (let n = 0; n < 5; n++) log.appendAsLeader(batch(['a', 'b']), 2, 'client')
  await machine.run(log.flush())
  return { machine, directory, log, disk: machine.machine.disk }
}

test('a flipped bit in a batch’s offset, length, leader epoch or magic byte marks only that batch as damaged', async () => {
  const { machine, log, disk } = await logOfFive()
  const path = '/logs/t-0/00000000000000000000.log'
  const bytes = disk.image().get(path)!
  for (const index of [0, 2, 4])
    for (let bit = 0; bit < 17 * 8; bit++) {
      const flipped = Buffer.from(bytes)
      flipped[(index * bytes.length) / 5 + (bit >> 3)]! ^= 1 << (bit & 7)
      disk.tamper(path, flipped)
      const flawed = (await machine.run(log.verify(log.segments[0]!))).filter(({ kind }) => kind !== 'intact')
      const ranges = flawed.map(({ offset, nextOffset }) => [offset, nextOffset])
      assert.deepEqual(ranges, [[2 * index, 2 * index + 2]], `bit ${bit} of batch ${index}`)
    }
})

test('a checkpointed log start offset is ignored if the checkpoint’s checksum is wrong', async () => {
  for (const [text, expected] of [
    ['0\n1\nt 0 4\n', 4],
    ['0\n2\nt 0 4\n#crc32 0 4195953579\n', 4],
    ['0\n2\nt 0 6\n#crc32 0 4195953579\n', 0],
  ] as const) {
    const { machine, directory, disk } = await logOfFive()
    await machine.run(directory.close())
    disk.install('/logs/log-start-offset-checkpoint', text)
    assert.equal((await machine.open()).get('t', 0)!.logStartOffset, expected)
  }
})
