/**
 * Limits the delay that a lost wake-up causes in Node's thread pool.
 *
 * Node queues each asynchronous file operation, and wakes an idle thread with `pthread_cond_signal`. Before
 * version 2.41, glibc can lose that signal if the kernel has preempted a thread at a certain point
 * (https://sourceware.org/bugzilla/show_bug.cgi?id=25847). The operation then stays in the queue until
 * another operation wakes a thread. A program that runs one file operation at a time therefore hangs forever.
 *
 * As a workaround, we queue a dummy operation periodically. The thread that wakes up for this operation
 * works through the whole queue.
 */
const { access } = process.getBuiltinModule('node:fs')

/** Lost wake-ups are rare, so the interval is long enough to cost an idle server almost nothing. */
const intervalMs = 5_000
/**
 * The timer wakes the pool with a dummy file operation. At most this many dummy operations may be pending, so
 * that they do not pile up while a hung disk blocks all threads. The limit must exceed 1: if a dummy
 * operation loses its own wake-up, the next dummy operation has to wake the pool.
 */
const maxPendingOperations = 10

/**
 * Starts a timer that wakes the thread pool periodically. The timer does not keep the process alive. A
 * process has only one pool, so worker threads need not call this function.
 *
 * @returns A function that stops the timer.
 */
export function guardAgainstLostWakeups(): () => void {
  // Every Linux system gets the workaround, because Node reveals glibc's version only in a diagnostic report,
  // and creating that report would delay the program's start.
  if (process.platform !== 'linux') return () => {}
  let pendingOperations = 0
  const timer = setInterval(() => {
    if (pendingOperations === maxPendingOperations) return
    pendingOperations++
    // Ignore the result, because an operation that fails has woken a thread too.
    access('/', () => pendingOperations--)
  }, intervalMs).unref()
  return () => clearInterval(timer)
}
