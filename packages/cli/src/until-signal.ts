import { setTimeout as sleep } from 'node:timers/promises'

/** Catches Ctrl-C and SIGTERM, so that a command can shut down gracefully. */
export function untilSignal() {
  const over = new AbortController()
  const end = () => over.abort()
  process.once('SIGINT', end)
  process.once('SIGTERM', end)
  return {
    end,
    get isOver() {
      return over.signal.aborted
    },
    /** Waits for this time, or until the signal. */
    async wait(ms: number) {
      await sleep(ms, undefined, { signal: over.signal }).catch(() => {})
    },
    [Symbol.dispose]() {
      process.off('SIGINT', end)
      process.off('SIGTERM', end)
    },
  }
}
