/**
 * Lets all tabs of a browser share one stream of server-sent events.
 *
 * Over HTTP/1.1, a browser opens at most six connections to a server, for all its tabs together. If each tab held a
 * stream, the sixth tab would block every other request. So one tab holds the stream, and broadcasts its events:
 *
 * - A new tab opens a stream, because it needs the first event. The tab with an older stream then closes that.
 * - If the holder is closed or frozen, the first tab that notices opens a stream again.
 *
 * Web Locks would elect a holder too, but browsers offer them only over HTTPS and on localhost.
 */
import { resolve } from './base-path.ts'
import { askForLogin } from './client.ts'

const reconnectMs = 3_000
const heartbeatMs = 500
const takeoverMs = 1_500

/** `stream` orders the streams by their start. A message without `event` is a heartbeat. */
type Message = { stream: string; event?: { name: string; data: string } } | 'closed'

/** Calls the handler of each event's name with the event's data, for as long as the page is open. */
export function followShared(url: string, handlers: Record<string, (data: string) => void>): void {
  const channel = new BroadcastChannel(url)
  const post = (message: Message) => channel.postMessage(message)
  let own: { stream: string; close(): void } | null = null
  let heardMs = 0
  const open = () => {
    const stream = `${Date.now()} ${Math.random()}`
    const close = listen(url, Object.keys(handlers), (name, data) => {
      post({ stream, event: { name, data } })
      handlers[name]!(data)
    })
    own = { stream, close }
    post({ stream })
  }
  const close = () => {
    own?.close()
    own = null
  }
  channel.onmessage = ({ data: message }: MessageEvent<Message>) => {
    if (message === 'closed') {
      heardMs = Number.NEGATIVE_INFINITY
      return
    }
    if (own !== null && message.stream < own.stream) return
    close()
    heardMs = performance.now()
    if (message.event !== undefined) handlers[message.event.name]?.(message.event.data)
  }
  setInterval(() => {
    if (own !== null) post({ stream: own.stream })
    else if (performance.now() - heardMs > takeoverMs) open()
  }, heartbeatMs)
  addEventListener('pagehide', () => {
    if (own !== null) post('closed')
    close()
  })
  // A page that returns from the back/forward cache has missed events, and needs the first one again.
  addEventListener('pageshow', ({ persisted }) => persisted && own === null && open())
  open()
}

/** Follows server-sent events until the returned function is called. */
function listen(
  url: string,
  names: readonly string[],
  onEvent: (name: string, data: string) => void,
): () => void {
  let events: EventSource
  let timer = 0
  const open = () => {
    events = new EventSource(url)
    for (const name of names) events.addEventListener(name, ({ data }) => onEvent(name, data))
    // EventSource does not reconnect after an HTTP error, such as a proxy's 502, so reconnect here.
    // EventSource also hides the status code, so send a separate request to check whether the login has
    // expired.
    events.addEventListener('error', () => {
      if (events.readyState !== events.CLOSED) return
      fetch(resolve('/icon.svg')).then(askForLogin, () => {})
      timer = window.setTimeout(open, reconnectMs)
    })
  }
  open()
  return () => {
    events.close()
    clearTimeout(timer)
  }
}
