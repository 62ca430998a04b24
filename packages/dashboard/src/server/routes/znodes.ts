import type { ActivityReader } from '@vivarium/monitor/internal/client'
import { Hono } from 'hono'
import { stream, streamSSE } from 'hono/streaming'
import {
  aclEdit,
  newZnode,
  znodeChangesQuery,
  znodeEdit,
  znodeExport,
  znodeImport,
  znodePlace,
  znodeQuery,
  znodeRestore,
  znodeSearch,
} from '../../api/znodes.ts'
import { body, disconnect, query } from '../http.ts'
import { may, visitOf } from '../users/permissions.ts'
import type { ZnodeAudit } from '../znodes/znode-audit.ts'
import type { ZnodeHistory } from '../znodes/znode-history.ts'
import type { Znodes } from '../znodes/znodes.ts'

const done = { done: true } as const
/** Do not write these reads to the audit log, because browsing the tree reads many znodes. */
const quietly = { isNoted: false }

/** Only administrators may use these routes, because znodes can hold anything, including password hashes. */
export function znodeRoutes(
  znodes: Znodes,
  audit: ZnodeAudit,
  history: ZnodeHistory,
  activity: ActivityReader,
) {
  return new Hono()
    .get('/', may('administer', 'see znode {path}', quietly), query(znodeQuery), async c => {
      const { path: where, filter } = c.req.valid('query')
      return c.json(await znodes.read(where, filter))
    })
    .post('/', may('administer', 'create znode {path}'), body(newZnode), async c => {
      const { path: where, data } = c.req.valid('json')
      await znodes.create(where, data)
      return c.json(done, 201)
    })
    .put('/', may('administer', 'change znode {path}'), body(znodeEdit), async c => {
      const { path: where, data, version, created } = c.req.valid('json')
      await znodes.write(where, data, version, created)
      return c.json(done)
    })
    .put('/acl', may('administer', 'change the rights of znode {path}: {acl}'), body(aclEdit), async c => {
      const { path: where, acl, aclVersion, created } = c.req.valid('json')
      await znodes.setAcl(where, acl, aclVersion, created)
      return c.json(done)
    })
    .delete('/', may('administer', 'delete znode {path} and all below it'), query(znodePlace), async c => {
      const count = await znodes.deleteTree(c.req.valid('query').path)
      return c.json({ deleted: count })
    })
    .get('/activity', may('administer', 'see the clients of ZooKeeper', quietly), async c =>
      c.json(await activity.read()),
    )
    .get('/owner', may('administer', 'see znode {path}', quietly), query(znodePlace), async c =>
      c.json({ owner: await znodes.ownerOf(c.req.valid('query').path, activity) }),
    )
    .get('/revision', may('administer', 'see znode {path}', quietly), query(znodePlace), async c =>
      c.json({ revision: await znodes.revisionOf(c.req.valid('query').path) }),
    )
    .get('/count', may('administer', 'see znode {path}', quietly), query(znodePlace), async c =>
      c.json({ count: await znodes.countBelow(c.req.valid('query').path) }),
    )
    .get('/search', may('administer', 'see znode {path}', quietly), query(znodeSearch), async c => {
      const { path: below, text } = c.req.valid('query')
      return c.json(await znodes.search(below, text))
    })
    .get('/history', may('administer', 'see the history of znode {path}'), query(znodePlace), async c =>
      c.json(await history.of(c.req.valid('query').path)),
    )
    .post(
      '/restore',
      may('administer', 'restore znode {path} {beforeZxid=} {isRecursive=}', { hasPreview: true }),
      body(znodeRestore),
      async c => c.json(await history.restore(c.req.valid('json'))),
    )
    .get(
      '/export',
      may('administer', 'export znode {path} and all below it {isPreview=}'),
      query(znodeExport),
      async c => {
        const { path: where, isPreview } = c.req.valid('query')
        await znodes.checkExport(where)
        if (isPreview === 'true') return c.json(done)
        c.header('content-type', 'application/x-ndjson')
        c.header('content-disposition', 'attachment; filename="znodes.jsonl"')
        return stream(
          c,
          async out => {
            for await (const copy of znodes.export(where)) await out.write(`${JSON.stringify(copy)}\n`)
          },
          // A stream that simply ended would leave a file that looks whole.
          async ({ message }) => {
            visitOf(c).note({
              action: `finish the export of znode ${where}`,
              result: 'failed',
              reason: message,
            })
            disconnect(c)
          },
        )
      },
    )
    .post('/import', may('administer', 'import znodes', { hasPreview: true }), body(znodeImport), async c => {
      const { znodes: list, ...options } = c.req.valid('json')
      return c.json(await znodes.import(list, options))
    })
    .get('/changes', may('administer', 'see znode {path}', quietly), query(znodeChangesQuery), async c => {
      const { path: where, modifiedMs } = c.req.valid('query')
      return c.json(await audit.changesOf(where, modifiedMs))
    })
    .get('/watch', may('administer', 'see znode {path}', quietly), query(znodePlace), c =>
      streamSSE(c, async out => {
        const { path: where } = c.req.valid('query')
        const stopping = new AbortController()
        out.onAbort(() => stopping.abort())
        for await (const event of znodes.watch(where, stopping.signal))
          await out.writeSSE({ event: 'change', data: event })
      }),
    )
}
