import net from 'node:net'
import type { Connection } from '@vivarium/platform'
import { MemorySocket } from '../http/memory-socket.ts'
import type { Patches } from './patches.ts'
import { callers } from './real-io.ts'

/** Matches a stack frame of one of the third-party clients that the simulation supports. */
const clientPackage = /node_modules[\\/](node-zookeeper-client|kafkajs)[\\/]/
const connectTimeoutMs = 10_000

/**
 * Connects the sockets of kafkajs and node-zookeeper-client to the simulated cluster, whatever address they
 * ask for. The stack trace shows which package is calling, and so whether it needs a broker or a ZooKeeper
 * server.
 */
export function interceptForeignClients(patches: Patches): void {
  patches.replace(net, 'connect', (actor, args, original) => {
    const caller = callers().find(frame => !/simulation.interception/.test(frame)) ?? ''
    const [, name] = clientPackage.exec(caller) ?? []
    if (name === undefined) return original(...args)
    const [{ host, port }, onConnect] = args
    const [socket, networkSide] = MemorySocket.pair()
    const attach = (connection: Connection) => {
      if (socket.destroyed) return connection.destroy()
      connection.onData = chunk => void networkSide.write(chunk)
      connection.onClose = error => void (error === null ? networkSide.end() : socket.destroy(error))
      networkSide.on('data', chunk => connection.write(chunk)).on('end', () => connection.end())
      socket.emit('connect')
    }
    socket.allowHalfOpen = false
    if (onConnect !== undefined) socket.once('connect', onConnect)
    const network = name === 'kafkajs' ? actor.kafka : actor.zookeeper
    network
      .connect({ host, port: Number(port) }, { timeoutMs: connectTimeoutMs })
      .then(attach, error => socket.destroy(error))
    return socket
  })
}
