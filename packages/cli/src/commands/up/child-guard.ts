// The supervisor loads this file into every process that it starts. To stop a process, the supervisor closes
// the IPC channel, because Windows has no SIGTERM. The channel also closes if the supervisor dies, so no
// orphaned process is left behind to occupy ports.
import { isMainThread } from 'node:worker_threads'

function stop(): void {
  // A server handles signals before it opens its data.
  if (!process.emit('SIGTERM', 'SIGTERM')) process.exit(0)
}

// Threads inherit the flag that loads this file.
if (isMainThread) {
  if (process.connected === false) stop()
  else process.once('disconnect', stop)
}
