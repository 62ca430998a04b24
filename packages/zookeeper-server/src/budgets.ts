/**
 * The sizes at which a server divides or postpones work. They are not settings. The simulation shrinks them, so
 * that its faults meet divided work.
 */
export const budgets = {
  /** The replies and events that all clients together have not read yet. */
  allUnsentBytes: 64 * 1024 * 1024,
  /** A client may have this many bytes of unread replies even while the shared bound is reached. */
  smallReplyBytes: 128 * 1024,
  /** The replies to the reads that may always wait behind the writes of one connection. */
  queuedReplyBytes: 256 * 1024,
  /** The same for all connections together. Building these replies takes up to about 70 ms. */
  allQueuedReplyBytes: 8 * 1024 * 1024,
  /** The znodes that one step of a session's end handles. */
  ephemeralsPerStep: 500,
  /** The CPU time of such a step, which a simulated machine charges. */
  ephemeralStepMs: 2,
}
