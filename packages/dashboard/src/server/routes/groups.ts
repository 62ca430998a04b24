import { Hono } from 'hono'
import { groupIdIn } from '../../api/group-path.ts'
import { jobToSkip, lagQuery, offsetReset, recordToSkip } from '../../api/groups.ts'
import type { Groups } from '../groups/groups.ts'
import { body, query } from '../http.ts'
import { isOpenTo, may } from '../users/permissions.ts'

export function groupRoutes(groups: Groups) {
  return new Hono()
    .get('/', may('read', 'see the groups'), async c =>
      c.json((await groups.list()).filter(isOpenTo(c, 'group'))),
    )
    .get('/:id', may('read', 'see group {group:id}'), async c =>
      c.json(await groups.describe(groupIdIn(c.req.param('id')))),
    )
    .post(
      '/:id/offsets',
      may('write', 'reset the offsets of group {group:id} in {source:topic} {partition=} {to=} {at=}', {
        hasPreview: true,
      }),
      body(offsetReset),
      async c => c.json(await groups.reset(groupIdIn(c.req.param('id')), c.req.valid('json'))),
    )
    .post(
      '/:id/skip',
      may('write', 'skip record {partition}:{offset} of {source:topic} for group {group:id}'),
      body(recordToSkip),
      async c => c.json(await groups.skip(groupIdIn(c.req.param('id')), c.req.valid('json'))),
    )
    .get('/:id/dead-letters', may('read', 'see the dead-letter topics of group {group:id}'), async c =>
      c.json(await groups.deadLetterTopics(groupIdIn(c.req.param('id')))),
    )
    .post(
      '/:id/skip-job',
      may(
        'write',
        'skip job {partition}:{offset} of {source:topic} for group {group:id} {topic:deadLetterTopic=}',
      ),
      body(jobToSkip),
      async c => {
        await groups.skipJob(groupIdIn(c.req.param('id')), c.req.valid('json'))
        return c.json({ done: true } as const)
      },
    )
    .delete(
      '/:id/offsets/:topic',
      may('write', 'delete the offsets of group {group:id} in {source:topic}'),
      async c => {
        await groups.deleteOffsets(groupIdIn(c.req.param('id')), c.req.param('topic'))
        return c.json({ done: true } as const)
      },
    )
    .delete('/:id', may('administer', 'delete group {group:id}'), async c => {
      await groups.delete(groupIdIn(c.req.param('id')))
      return c.json({ done: true } as const)
    })
}

/**
 * These routes have their own path prefix. Below the prefix of the group routes, any path segment would be
 * taken for a group id.
 */
export function lagRoutes(groups: Groups) {
  return new Hono().get('/', may('read', 'see the groups'), query(lagQuery), async c =>
    c.json(await groups.lag(c.req.valid('query'), isOpenTo(c, 'group'), isOpenTo(c, 'topic'))),
  )
}

export function readerRoutes(groups: Groups) {
  return new Hono().get('/:name/groups', may('read', 'see who reads {topic:name}'), async c => {
    const isOpen = isOpenTo(c, 'group')
    return c.json((await groups.readersOf(c.req.param('name'))).filter(({ id }) => isOpen(id)))
  })
}
