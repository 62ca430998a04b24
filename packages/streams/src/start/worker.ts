// One thread of an application that was started with `workers`.
import { parentPort, workerData } from 'node:worker_threads'
import type { App } from '../app.ts'
import { type CommitReport, diagnostics } from '../diagnostics.ts'
import type { StartOptions } from '../runtime/options.ts'
import { unpackOptions } from './thread-options.ts'
import type { WorkerMessage, WorkerOrder, WorkerStart } from './workers.ts'

const { module, options: packed, hasLogger } = workerData as WorkerStart
const options = unpackOptions(packed)
const tell = (message: WorkerMessage) => parentPort!.postMessage(message)
const logAt = (level: 'warn' | 'info' | 'debug') => (text: string) => tell({ type: 'log', level, text })

const { default: application, onError = options.onError ?? 'stop' } = (await import(module)) as {
  default?: App
  onError?: StartOptions['onError']
}
if (typeof application?.start !== 'function')
  throw new TypeError(`${module} must have the application as its default export to be used with 'workers'`)
diagnostics.commit.subscribe(report => tell({ type: 'commit', report: report as CommitReport }))
const running = await application.start({
  ...options,
  ...(hasLogger && { logger: { warn: logAt('warn'), info: logAt('info'), debug: logAt('debug') } }),
  onError,
  onEvent: event => tell({ type: 'event', event }),
})
// A thread that started after the end of the run would begin another one.
if (options.untilEnd) running.pause()
const tellStatus = () => tell({ type: 'status', status: running.status, health: running.health })
tellStatus()
tell({ type: 'started', address: running.address })
const timer = setInterval(tellStatus, 200)
parentPort!.on('message', (order: WorkerOrder) => running[order]())
try {
  await running.done
} finally {
  clearInterval(timer)
  parentPort!.unref()
}
