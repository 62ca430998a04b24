import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

const bytesPerMs = 100_000_000 / 8 / 1000

/**
 * A proxy on this machine, whose connections share 100 Mbit/s in each direction. Each connection forwards one
 * chunk at a time, so TCP holds the sender back as on a real link.
 */
export class ThinLink implements Disposable {
  readonly #server = createServer({ noDelay: true })
  readonly #sockets = new Set<Socket>()

  static async to(port: number): Promise<ThinLink> {
    const link = new ThinLink()
    const [up, down] = [{ busyUntilMs: 0 }, { busyUntilMs: 0 }]
    link.#server.on('connection', client => {
      const server = connect({ host: '127.0.0.1', port, noDelay: true })
      link.#forward(client, server, up)
      link.#forward(server, client, down)
    })
    await once(link.#server.listen(0, '127.0.0.1'), 'listening')
    return link
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  #forward(from: Socket, to: Socket, direction: { busyUntilMs: number }): void {
    this.#sockets.add(from)
    from.on('data', (chunk: Buffer) => {
      const nowMs = performance.now()
      direction.busyUntilMs = Math.max(direction.busyUntilMs, nowMs) + chunk.length / bytesPerMs
      from.pause()
      setTimeout(() => to.write(chunk, () => from.resume()), direction.busyUntilMs - nowMs)
    })
    // The client learns of an error through the end of its connection.
    from.on('error', () => to.destroy())
    from.on('close', () => {
      this.#sockets.delete(from)
      to.destroy()
    })
  }

  [Symbol.dispose](): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}
