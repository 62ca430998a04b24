/**
 * Simulates a CPU-bound program that never yields while it processes a record. During processing, no timer
 * fires and no heartbeat is sent, unless the client library lets the event loop run between records.
 */
export class BusyProgram {
  records = 0
  /** The largest number of records that it has received in one turn of the event loop. */
  maxInOneTurn = 0
  #inThisTurn = 0

  /** Blocks the thread for longer than a library may block the event loop. */
  compute(): void {
    if (this.#inThisTurn === 0)
      setImmediate(() => {
        this.#inThisTurn = 0
      })
    this.records++
    this.maxInOneTurn = Math.max(this.maxInOneTurn, ++this.#inThisTurn)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15)
  }
}
