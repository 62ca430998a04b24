import { setTimeout as delay } from 'node:timers/promises'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { TaskContext } from './task.ts'

const retryBackoffMs = 2_000

/**
 * Retries a check until it passes, because DNS may still have the old address of a pod that was just replaced.
 * Returns the last error's message if the check still fails at `deadlineMs`, and otherwise null.
 */
export async function problemOf(check: () => Promise<void>, deadlineMs: number): Promise<string | null> {
  for (; ; await delay(retryBackoffMs)) {
    try {
      await check()
      return null
    } catch (error) {
      reportIfBug(error)
      if (performance.now() >= deadlineMs) return (error as Error).message
    }
  }
}

/** Opening a session is a write that the quorum must commit, and that no ACL can forbid. */
export async function useZooKeeper(context: TaskContext, address: string): Promise<void> {
  await using zk = await context.connectZooKeeper(address)
  await zk.sync('/')
}
