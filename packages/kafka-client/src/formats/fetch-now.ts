import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import type { FetchAnswer, FetchRequest } from './fetch-answer.ts'

/** The request that fetch-worker.ts sends. */
export interface FetchOrder {
  readonly request: FetchRequest
  readonly timeoutMs: number
  readonly port: MessagePort
  readonly isDone: Int32Array<SharedArrayBuffer>
}

const script = new URL(
  import.meta.url.endsWith('.ts') ? './fetch-worker.ts' : './fetch-worker.js',
  import.meta.url,
)

/**
 * Fetches in another thread while this one waits. Only a format that is used without `prepareSerialize` or `prepareDeserialize`
 * comes here.
 */
export function fetchNow(request: FetchRequest, timeoutMs: number): FetchAnswer {
  const { port1, port2 } = new MessageChannel()
  const isDone = new Int32Array(new SharedArrayBuffer(4))
  const workerData: FetchOrder = { request, timeoutMs, port: port2, isDone }
  const worker = new Worker(script, { workerData, transferList: [port2] })
  worker.unref()
  Atomics.wait(isDone, 0, 0, 2 * timeoutMs)
  const received = receiveMessageOnPort(port1) as { message: FetchAnswer } | undefined
  port1.close()
  return received?.message ?? { problem: 'no answer in time' }
}
