import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { FrameDecoder } from '@vivarium/bytes'
import {
  addPartitionsToTxn,
  alterPartition,
  apiByKey,
  apiVersions,
  decodeRequest,
  describeConfigs,
  encodeResponse,
  fetch,
  leaderAndIsr,
  stopReplica,
  updateMetadata,
} from '@vivarium/kafka-protocol'

const apis = [leaderAndIsr, updateMetadata, stopReplica, fetch, alterPartition, addPartitionsToTxn]
/** The highest version of each of `apis` in some releases of Apache Kafka. */
const releases = {
  '2.7': [4, 6, 3, 12, 0, 2],
  '2.8': [5, 7, 3, 12, 0, 3],
  '3.2': [6, 7, 3, 13, 1, 3],
  '3.9': [7, 8, 4, 17, 3, 5],
} as const

export type Release = keyof typeof releases

/** A server that announces the versions of a release of Apache Kafka, and records the requests that it gets. */
export class OldApacheBroker implements Disposable {
  /** The names and versions of the requests, such as `Fetch v12`. */
  readonly requests = new Set<string>()
  release: Release
  /** The settings that DescribeConfigs reveals. */
  settings: Record<string, string> = {}
  readonly #sockets = new Set<Socket>()
  readonly #server = createServer(socket => this.#serve(socket))

  private constructor(release: Release) {
    this.release = release
  }

  static async start(release: Release): Promise<OldApacheBroker> {
    const broker = new OldApacheBroker(release)
    await once(broker.#server.listen(0, '127.0.0.1'), 'listening')
    return broker
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  #serve(socket: Socket): void {
    this.#sockets.add(socket)
    const frames = new FrameDecoder(1024 * 1024)
    socket.on('data', (chunk: Buffer) => frames.push(chunk, frame => this.#answer(socket, frame)))
    socket.on('error', () => socket.destroy())
  }

  #answer(socket: Socket, frame: Buffer): void {
    const api = apiByKey(frame.readInt16BE(0))!
    const [version, correlationId] = [frame.readInt16BE(2), frame.readInt32BE(4)]
    decodeRequest(frame)
    this.requests.add(`${api.name} v${version}`)
    // A fetch waits for records, and there are none.
    if (api.key === fetch.key) return
    const apiKeys = apis.map(({ key }, at) => ({ apiKey: key, maxVersion: releases[this.release][at] }))
    const configs = Object.entries(this.settings).map(([name, value]) => ({ name, value }))
    const bodies = { [apiVersions.key]: { apiKeys }, [describeConfigs.key]: { results: [{ configs }] } }
    const body = bodies[api.key] ?? {}
    socket.write(Buffer.concat(encodeResponse(api, version, correlationId, body)))
  }

  disconnect(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  [Symbol.dispose](): void {
    this.disconnect()
    this.#server.close()
  }
}
