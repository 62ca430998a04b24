import type { Clock, Timer } from '@vivarium/platform'
import { isRetriable } from '../common/errors.ts'

interface Hedging<Candidate> {
  readonly clock: Clock
  /**
   * How long an attempt may take before the next attempt starts in parallel; null if attempts must not
   * overlap.
   */
  readonly delayMs: number | null
  /** Called when a candidate's attempt has taken `delayMs`, just before the next attempt starts. */
  onSlow(candidate: Candidate): void
}

/**
 * Tries the candidates in order, and resolves to the first successful result. The next attempt starts as soon
 * as the previous attempt fails or has run for `delayMs`, so an unresponsive candidate does not cost a full
 * timeout.
 *
 * If all attempts fail with retriable errors, resolves to the list of errors. Rejects immediately on a
 * non-retriable error.
 */
export function firstResult<Candidate, Result>(
  candidates: readonly Candidate[],
  attempt: (candidate: Candidate) => Promise<Result>,
  { clock, delayMs, onSlow }: Hedging<Candidate>,
): Promise<{ result: Result } | { errors: Error[] }> {
  return new Promise((resolve, reject) => {
    const errors: Error[] = []
    let started = 0
    let isSettled = false
    let timer: Timer | null = null
    const settle = (outcome: () => void) => {
      isSettled = true
      timer?.cancel()
      outcome()
    }
    const startNext = () => {
      timer?.cancel()
      if (isSettled) return
      if (errors.length === candidates.length) return settle(() => resolve({ errors }))
      if (started === candidates.length) return
      const candidate = candidates[started++]!
      if (delayMs !== null && started < candidates.length)
        timer = clock.after(delayMs, () => {
          onSlow(candidate)
          startNext()
        })
      attempt(candidate).then(
        result => settle(() => resolve({ result })),
        (error: Error) => {
          if (!isRetriable(error)) return settle(() => reject(error))
          errors.push(error)
          startNext()
        },
      )
    }
    startNext()
  })
}
