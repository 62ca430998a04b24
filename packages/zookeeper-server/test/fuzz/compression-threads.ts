import type { World } from '@vivarium/simulator'
import { packers } from '../../src/storage/snapshot-packing.ts'

// Snapshots are compressed on real threads. Virtual time stops while those work, so that a seed always has
// the same history.

const running = new Set<Promise<unknown>>()

function tracked<T>(work: Promise<T>): Promise<T> {
  const forget = () => running.delete(work)
  running.add(work)
  work.then(forget, forget)
  return work
}

for (const packer of [packers.gz, packers.snappy]) {
  const { pack, unpack } = packer
  packer.pack = bytes => tracked(pack(bytes))
  packer.unpack = (bytes, path) => tracked(unpack(bytes, path))
}

/** Advances virtual time by `ms`, or until `isEnough` returns true. */
export async function pass(world: World, ms: number, isEnough = () => false): Promise<void> {
  const untilMs = world.nowMs + ms
  do {
    await Promise.allSettled(running)
    await world.timeline.run(untilMs, () => running.size > 0 || isEnough())
  } while (running.size > 0 || (world.nowMs < untilMs && !isEnough()))
}

/** Advances virtual time until a task has finished. */
export async function during<T>(world: World, task: Promise<T>): Promise<T> {
  let isOver = false
  const finish = () => {
    isOver = true
  }
  task.then(finish, finish)
  await pass(world, 60_000, () => isOver)
  if (!isOver) throw new Error('the task has not finished within a virtual minute')
  return task
}
