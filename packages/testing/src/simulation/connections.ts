import { FrameDecoder } from '@vivarium/bytes'
import { type Connection, Fifo, type Network } from '@vivarium/platform'
import type { Actor } from './actor.ts'
import type { Operation } from './step.ts'
import { KafkaOperations } from './timeline/kafka-operations.ts'
import { isInquiry, ZooKeeperOperations } from './timeline/zookeeper-operations.ts'

export type Protocol = 'kafka' | 'zookeeper'

const maxFrameBytes = 256 * 1024 * 1024

/**
 * Returns the network that a client library uses in a simulated process. Every address leads to the simulated
 * cluster, so programs need not change their configured addresses.
 */
export function networkOf(actor: Actor, network: Network, protocol: Protocol): Network {
  return {
    listen: network.listen,
    connect: (address, { timeoutMs }) =>
      new Promise((resolve, reject) => {
        actor.checkUser()
        const handle = { isAlive: () => true }
        actor.handles.add(handle)
        const finish = (task: () => void) =>
          actor.whenRunning(() => {
            actor.handles.delete(handle)
            actor.enter(task)
          })
        network.connect(actor.run.servers.resolve(protocol, address), { timeoutMs }).then(
          connection => {
            const watched = watch(actor, connection, protocol, finish)
            actor.whenRunning(() => actor.enter(() => resolve(watched)))
          },
          error => finish(() => reject(error)),
        )
      }),
  }
}

/**
 * Wraps a connection, so that a fault can be injected before each request is sent and before each response is
 * delivered.
 */
function watch(actor: Actor, inner: Connection, protocol: Protocol, finish: (task: () => void) => void) {
  const operations =
    protocol === 'kafka' ? new KafkaOperations(actor, inner.remote.host) : new ZooKeeperOperations(actor)
  const requests = new FrameDecoder(maxFrameBytes)
  const responses = new FrameDecoder(maxFrameBytes)
  const server = inner.remote.host
  let isOpen = true
  /** Null until the first write. The bytes of a connection without frames are passed on unread. */
  let isFramed: boolean | null = null
  let failure: Error | null = null
  const fail = () => {
    isOpen = false
    failure = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' })
    inner.destroy()
  }
  /**
   * Frames that have not been sent yet. A null entry means that the connection is to be closed. A fault that
   * delays the first frame also delays the frames behind it.
   */
  const unsent = new Fifo<Buffer | null>()
  // Send in a separate simulator event, not during the program's call of `write`. Sending may trigger a kill
  // or a pause, which could not stop program code that is still on the stack.
  const enqueue = (frame: Buffer | null) => {
    unsent.push(frame)
    if (unsent.length === 1) actor.after(0, send)
  }
  const send = () => {
    const frame = unsent.peek()!
    if (!isOpen) return
    if (frame === null) return inner.end()
    const operation = operations.request(frame)
    const proceed = () => {
      if (!isOpen) return
      if (operation.isWork) actor.did(operation.text, operation.outcome)
      inner.write(framed(frame))
      unsent.shift()
      if (unsent.length > 0) actor.after(0, send)
    }
    actor.step({ ...operation, phase: 'before', faults: ['delay'], server, proceed })
  }
  const receive = (frame: Buffer, operation: Operation | undefined) => {
    if (!isOpen) return
    const proceed = () => {
      operation?.onDelivered?.()
      actor.enter(() => outer.onData(framed(frame)))
    }
    if (operation === undefined) return proceed()
    actor.step({ ...operation, phase: 'after', faults: ['dropResponse'], server, proceed, fail })
  }
  const write = (bytes: Uint8Array, onDone?: () => void) => {
    const copy = Buffer.from(bytes)
    isFramed ??= protocol === 'kafka' || !isInquiry(copy)
    if (isFramed) requests.push(copy, enqueue)
    else inner.write(copy)
    onDone?.()
    return true
  }
  const outer: Connection = {
    remote: inner.remote,
    local: inner.local,
    pendingBytes: 0,
    onData: () => {},
    onClose: () => {},
    onDrain: () => {},
    write,
    writeNow: write,
    pause: () => inner.pause(),
    resume: () => inner.resume(),
    end: () => enqueue(null),
    destroy: () => {
      isOpen = false
      inner.destroy()
    },
  }
  inner.onData = chunk => {
    if (isFramed)
      responses.push(chunk, frame => actor.after(0, () => receive(frame, operations.response(frame))))
    else actor.after(0, () => isOpen && actor.enter(() => outer.onData(chunk)))
  }
  inner.onClose = error => actor.after(0, () => finish(() => outer.onClose(failure ?? error)))
  return outer
}

function framed(frame: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(4 + frame.length)
  bytes.writeInt32BE(frame.length)
  frame.copy(bytes, 4)
  return bytes
}
