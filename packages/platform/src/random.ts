/** Access to random numbers. */
export interface Random {
  /**
   * Returns an integer from 0 to bound−1. The result is predictable, so use it for delays and choices, but
   * never for secrets.
   */
  below(bound: number): number
  /** Returns unpredictable bytes, for ids and secrets. */
  bytes(count: number): Buffer
}
