import { Hono } from 'hono'
import { flowQuery } from '../../api/flow.ts'
import type { Flow } from '../flow/flow.ts'
import { query } from '../http.ts'
import { isOpenTo, may } from '../users/permissions.ts'

export function flowRoutes(flow: Flow) {
  return new Hono()
    .get('/flow', may('read', 'see the flow {topic:topic}'), query(flowQuery), async c =>
      c.json(
        await flow.map(c.req.valid('query'), { topic: isOpenTo(c, 'topic'), group: isOpenTo(c, 'group') }),
      ),
    )
    .get('/topics/:name/producers', may('read', 'see the producers of {topic:name}'), async c =>
      c.json(await flow.producers(c.req.param('name'))),
    )
}
