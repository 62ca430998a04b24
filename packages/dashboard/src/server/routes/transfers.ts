import { Hono } from 'hono'
import { exportQuery, importQuery, recordCopies, replayRequest } from '../../api/records.ts'
import { body, disconnect, hasJsonBody, query, RequestError, resultOf } from '../http.ts'
import type { Transfers } from '../records/transfers.ts'
import { maskFor } from '../users/masks.ts'
import { may, visitOf } from '../users/permissions.ts'
import { fileOf, requesterOf } from './records.ts'

const maxDrainedBytes = 256 * 1024 * 1024

export function transferRoutes(transfers: Transfers) {
  return new Hono()
    .get(
      '/:name/export',
      may('read', 'export records of {topic:name} {topics:also} {isPreview=}', { isNoted: true }),
      query(exportQuery),
      async c => {
        const wanted = c.req.valid('query')
        if (wanted.isPreview === 'true') {
          await transfers.check(requesterOf(c), wanted)
          return c.json({ done: true } as const)
        }
        return fileOf(c, wanted.as, () => transfers.export(requesterOf(c), wanted, () => disconnect(c)))
      },
    )
    .post(
      '/:name/import',
      may('write', 'import records to {topic:name} {isPreview=}', { quotesRecords: true }),
      query(importQuery),
      async c => {
        const file = c.req.raw.body
        if (hasJsonBody(c) || file === null)
          throw new RequestError(
            400,
            'Send the file as the body, with content-type: application/octet-stream',
          )
        const reader = file.getReader()
        const upload = { body: chunksOf(reader), sizeBytes: Number(c.req.header('content-length')) || null }
        const noteIncomplete = (written: number) => {
          if (written === 0) return
          const action = `import only the first ${written} records of a file to ${c.req.param('name')}`
          visitOf(c).note({ action, result: 'done' })
        }
        try {
          return c.json(await transfers.import(requesterOf(c), c.req.valid('query'), upload, noteIncomplete))
        } finally {
          await drain(reader)
        }
      },
    )
    .post(
      '/:name/replays',
      may('write', 'replay records of {source:name} {topic:to=}'),
      body(replayRequest),
      async c => {
        const { note, conditions, onRevoked } = visitOf(c)
        const requester = requesterOf(c)
        conditions.push(({ masks }) => maskFor(masks, requester.topic) === null)
        const started = await transfers.replay(
          requester,
          c.req.valid('json'),
          ({ state, written, targets }, error) =>
            note({
              action: `replay ${written} records of ${requester.topic} to ${targets.join(', ') || 'no topic'}`,
              ...(state === 'done'
                ? { result: 'done' }
                : { result: resultOf(error), reason: error?.message ?? 'cancelled' }),
            }),
          onRevoked,
        )
        return c.json(started, 202)
      },
    )
    .post(
      '/:name/copies',
      may('write', 'copy records of {source:name} to {topic:to}'),
      body(recordCopies),
      async c =>
        c.json({ done: true, ...(await transfers.copy(requesterOf(c), c.req.valid('json'))) } as const, 201),
    )
    .get('/:name/transfers', may('read', 'see the transfers of {topic:name}'), c =>
      c.json(transfers.list.of(requesterOf(c)).map(({ view }) => view)),
    )
    .delete('/:name/transfers/:id', may('read', 'cancel a transfer of {topic:name}'), c => {
      transfers.list.remove(c.req.param('id'), requesterOf(c))
      return c.json({ done: true } as const)
    })
}

/**
 * Iterates over a stream's chunks. The stream's own iterator cancels the stream when a loop exits early,
 * which would close the connection. This function leaves the stream open.
 */
async function* chunksOf(reader: ReadableStreamDefaultReader<Uint8Array>): AsyncGenerator<Uint8Array> {
  for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value
}

/**
 * Reads the rest of an import that has ended early, because clients may not see a response before their
 * upload is complete.
 */
async function drain(reader: ReadableStreamDefaultReader<Uint8Array>): Promise<void> {
  let bytes = 0
  for await (const chunk of chunksOf(reader)) {
    bytes += chunk.length
    if (bytes > maxDrainedBytes) return
  }
}
