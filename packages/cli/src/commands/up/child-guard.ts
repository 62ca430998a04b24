// The supervisor loads this file into every process it starts, and closes the IPC channel to stop it: Windows
// has no SIGTERM. The channel also closes if the supervisor dies, so no process runs on unnoticed and keeps
// its ports.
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
