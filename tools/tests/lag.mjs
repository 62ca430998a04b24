// `npm test -- --lag` loads this into every process. It delays single connections and briefly stalls the
// process, as a busy machine does, but more often. A test that fails then relies on an order that nothing
// guarantees.
import { Socket } from 'node:net'

const longestDelayMs = 80
const longestStallMs = 300
/** A process is delayed or stalled for at most about this fraction of its time. */
const share = 0.25

const freeFrom = new WeakMap()

/** How long the next write of a socket waits. */
function delayOf(socket) {
  const nowMs = performance.now()
  if (socket.remotePort === undefined || nowMs < (freeFrom.get(socket) ?? 0) || Math.random() > 0.15) return 0
  const delayMs = Math.random() * longestDelayMs
  freeFrom.set(socket, nowMs + delayMs / share)
  return delayMs
}

// Streams call these for one write at a time, so the bytes stay in order. Tests may mock the timers.
const { setTimeout } = globalThis
for (const name of ['_write', '_writev']) {
  const write = Socket.prototype[name]
  Socket.prototype[name] = function (...args) {
    const delayMs = delayOf(this)
    if (delayMs === 0) write.apply(this, args)
    else setTimeout(() => write.apply(this, args), delayMs)
  }
}

const nothing = new Int32Array(new SharedArrayBuffer(4))

function stallLater() {
  const stallMs = Math.random() * longestStallMs
  setTimeout(
    () => {
      Atomics.wait(nothing, 0, 0, stallMs)
      stallLater()
    },
    (2 * Math.random() * longestStallMs) / share,
  ).unref()
}

stallLater()
