import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { DiskProgress } from '../src/directories/disk-progress.ts'
import type { ReadableLog } from '../src/readable-log.ts'

/** A disk with a hundred busy logs, which takes them in turn, ten a second, and never takes those that are `hung`. */
async function longestProbeMs({ hung }: { hung: number }): Promise<number> {
  const world = new World(1)
  const { clock } = world.machine('10.0.0.1').start()
  const progress = new DiskProgress({ clock })
  const logs = Array.from({ length: 100 }, () => {
    const listeners = new Set<() => void>()
    const onWritten = (listener: () => void) => {
      listeners.add(listener)
      return () => listeners.delete(listener)
    }
    return { isWriting: true, safeOffset: 0, listeners, onWritten }
  })
  for (const log of logs) progress.appended.add(log as unknown as ReadableLog)
  let longestMs = 0
  for (let turn = 0; turn < 300; turn++) {
    if (turn % 5 === 0) void progress.probe()
    await world.pass(100)
    longestMs = Math.max(longestMs, progress.stalledMs)
    const log = logs[turn % (logs.length - hung)]!
    log.safeOffset++
    for (const listener of [...log.listeners]) listener()
  }
  return longestMs
}

test('a disk that needs seconds to serve all its logs is not hung', async () => {
  assert.ok((await longestProbeMs({ hung: 0 })) < 250)
})

test('one hung file among busy ones is noticed', async () => {
  assert.ok((await longestProbeMs({ hung: 1 })) > 10_000)
})
