import { type Context, Hono } from 'hono'
import { stream } from 'hono/streaming'
import { formatQuery, newRecord, recordQuery } from '../../api/records.ts'
import { body, disconnect, query, RequestError } from '../http.ts'
import type { Records } from '../records/records.ts'
import type { Requester, Transfers } from '../records/transfers.ts'
import { isOpenTo, may, visitOf } from '../users/permissions.ts'

const lineHeaders = { 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' }

export function recordRoutes(records: Records, transfers: Transfers) {
  return new Hono()
    .get(
      '/:name/messages',
      may('read', 'read records of {topic:name} {topics:also}', { isNoted: true }),
      query(recordQuery),
      async c => {
        const name = c.req.param('name')
        const wanted = c.req.valid('query')
        const isFile = wanted.download === 'true'
        if (isFile && wanted.limit === undefined && wanted.from !== 'live')
          return fileOf(c, 'jsonl', () =>
            transfers.export(requesterOf(c), { ...wanted, as: 'jsonl' }, () => disconnect(c)),
          )
        if (wanted.isPolled === 'true' && !isFile) {
          const requester = requesterOf(c)
          const read = (signal: AbortSignal) => records.browse(name, wanted, requester, signal)
          return c.body(await records.polled.start(requester, read, visitOf(c).onRevoked), 200, lineHeaders)
        }
        const stopping = new AbortController()
        const events = records.browse(name, wanted, requesterOf(c), stopping.signal)
        if (isFile) return fileOf(c, 'jsonl', async () => recordLines(events, stopping))
        c.header('content-type', 'application/x-ndjson')
        return stream(c, async out => {
          out.onAbort(() => stopping.abort())
          // Written one by one, so that a slow client slows the scan down.
          for await (const event of events) await out.write(`${JSON.stringify(event)}\n`)
        })
      },
    )
    .get('/:name/scans/:scan', may('read', 'read records of {topic:name}'), c =>
      c.body(records.polled.poll(c.req.param('scan'), requesterOf(c)), 200, lineHeaders),
    )
    .get(
      '/:name/messages/:partition/:offset',
      may('read', 'read record {partition}:{offset} of {topic:name}', { isNoted: true }),
      query(formatQuery),
      async c => {
        const { name, partition, offset } = c.req.param()
        if (!/^\d{1,9}:\d{1,15}$/.test(`${partition}:${offset}`))
          throw new RequestError(400, 'Partition and offset must be numbers from 0')
        const position = { topic: name, partition: Number(partition), offset: Number(offset) }
        return c.json(await records.one(position, requesterOf(c), c.req.valid('query')))
      },
    )
    .post(
      '/:name/messages',
      may('write', 'produce a record to {topic:name}', { quotesRecords: true }),
      body(newRecord),
      async c => {
        await records.produce(c.req.param('name'), c.req.valid('json'))
        return c.json({ done: true } as const, 201)
      },
    )
    .get('/:name/schemas', may('read', 'see the schemas of {topic:name}'), async c =>
      c.json(await records.schemasOf(c.req.param('name'))),
    )
    .get('/:name/formats', may('read', 'see the formats of {topic:name}'), c => {
      const { formats } = records
      const configured = (part: 'key' | 'value') => formats.of(c.req.param('name'), part)?.name ?? null
      return c.json({ names: formats.names, key: configured('key'), value: configured('value') })
    })
}

export function requesterOf(c: Context): Requester {
  const visit = visitOf(c)
  return {
    user: visit.user.name,
    topic: c.req.param('name')!,
    get masks() {
      return visit.masks
    },
    isOpen: isOpenTo(c, 'topic'),
  }
}

const contentTypes = { jsonl: 'application/x-ndjson', csv: 'text/csv; charset=utf-8' }

/** Responds with a download that is named after the topic. */
export async function fileOf(
  c: Context,
  extension: keyof typeof contentTypes,
  open: () => Promise<ReadableStream<Uint8Array>>,
): Promise<Response> {
  const headers = {
    'content-type': contentTypes[extension],
    'content-disposition': `attachment; filename="${encodeURIComponent(c.req.param('name')!)}.${extension}"`,
    // Compression would take more time than the export itself.
    'cache-control': 'no-store, no-transform',
  }
  // Nobody would read the body of a HEAD request, so that its transfer would never end.
  return c.req.method === 'HEAD' ? c.body(null, 200, headers) : c.body(await open(), 200, headers)
}

/** The records of some events, one on each line. An error fails the stream. */
function recordLines(
  events: ReturnType<Records['browse']>,
  stopping: AbortController,
): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async pull(out) {
      for (let next = await events.next(); !next.done; next = await events.next()) {
        const event = next.value
        if ('messages' in event)
          return out.enqueue(
            Buffer.from(event.messages.map(record => `${JSON.stringify(record)}\n`).join('')),
          )
        if (!('error' in event)) continue
        await events.return(undefined)
        throw new Error(event.error)
      }
      out.close()
    },
    async cancel() {
      stopping.abort()
      await events.return(undefined)
    },
  })
}
