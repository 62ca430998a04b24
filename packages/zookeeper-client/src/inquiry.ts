import type { Address, Clock, Connection, Network, Timer } from '@vivarium/platform'

/** Size limit for a server's reply. All valid replies are much shorter. */
const maxReplyBytes = 1024

/**
 * Sends the same short message to several servers, using a new connection for each server.
 *
 * `onOutcome` is called once per server, when the connection closes or cannot be established. It receives the
 * server's reply, or null if there was no reply. Connections that are still open are closed after
 * `timeoutMs`, or when the returned timer is cancelled.
 */
export function inquire(
  { network, clock }: { network: Network; clock: Clock },
  { hosts, message, timeoutMs }: { hosts: readonly Address[]; message: Buffer; timeoutMs: number },
  onOutcome: (host: Address, reply: string | null) => void,
): Timer {
  const open = new Set<Connection>()
  let isOver = false
  const cancel = () => {
    isOver = true
    timeout.cancel()
    for (const connection of open) connection.destroy()
  }
  const timeout = clock.after(timeoutMs, cancel)
  const report = (host: Address, reply: string) => {
    if (!isOver) onOutcome(host, reply === '' ? null : reply)
  }
  const ask = (host: Address, connection: Connection) => {
    if (isOver) return connection.destroy()
    let reply = ''
    open.add(connection)
    connection.onData = chunk => {
      reply += chunk.toString('latin1', 0, maxReplyBytes)
      if (reply.length >= maxReplyBytes) connection.destroy()
    }
    connection.onClose = () => {
      open.delete(connection)
      report(host, reply)
    }
    connection.write(message)
  }
  for (const host of hosts) {
    network.connect(host, { timeoutMs }).then(
      connection => ask(host, connection),
      // The connection error is not logged here, because the session logs the same error when it tries this
      // server.
      () => report(host, ''),
    )
  }
  return { cancel }
}
