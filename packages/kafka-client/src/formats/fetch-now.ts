import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads'
import { type FetchAnswer, type FetchRequest, fetchAnswer } from './fetch-answer.ts'

/** The thread's program is text instead of a file, because bundlers leave such files behind. */
const script = `
const { request, timeoutMs, port, isDone } = process.getBuiltinModule('node:worker_threads').workerData
Promise.resolve()
  .then(() => (${fetchAnswer})(request, timeoutMs))
  .catch(error => ({ problem: String(error) }))
  .then(answer => {
    port.postMessage(answer)
    Atomics.store(isDone, 0, 1)
    Atomics.notify(isDone, 0)
  })`

/**
 * Makes a blocking HTTP request: another thread runs the request while this thread waits. Needed only if a
 * format is used without `prepareSerialize` or `prepareDeserialize`.
 */
export function fetchNow(request: FetchRequest, timeoutMs: number): FetchAnswer {
  const { port1, port2 } = new MessageChannel()
  const isDone = new Int32Array(new SharedArrayBuffer(4))
  const workerData = { request, timeoutMs, port: port2, isDone }
  new Worker(script, { eval: true, workerData, transferList: [port2] }).unref()
  Atomics.wait(isDone, 0, 0, 2 * timeoutMs)
  const received = receiveMessageOnPort(port1) as { message: FetchAnswer } | undefined
  port1.close()
  return received?.message ?? { problem: 'the request timed out' }
}
