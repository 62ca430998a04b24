/** Access to random numbers. */
export interface Random {
  /**
   * Returns an integer from 0 to bound−1. It is predictable: use it for delays and choices, never for
   * secrets.
   */
  below(bound: number): number
  /** Returns unpredictable bytes, for ids and secrets. */
  bytes(count: number): Buffer
}
