import { Hono } from 'hono'
import { newTopic, topicChange, topicQuery, topicToUndelete } from '../../api/topics.ts'
import { body, query } from '../http.ts'
import type { Topics } from '../topics/topics.ts'
import { isOpenTo, may } from '../users/permissions.ts'

const done = { done: true } as const

export function topicRoutes(topics: Topics) {
  return new Hono()
    .get('/', may('read', 'see the topics'), query(topicQuery), async c =>
      c.json(await topics.list(c.req.valid('query'), isOpenTo(c, 'topic'))),
    )
    .post(
      '/',
      may('administer', 'create topic {topic:name} {partitions=} {replicas=} {settings}'),
      body(newTopic),
      async c => {
        await topics.create(c.req.valid('json'))
        return c.json(done, 201)
      },
    )
    .get('/:name', may('read', 'see topic {topic:name}'), async c =>
      c.json(await topics.describe(c.req.param('name'))),
    )
    .patch(
      '/:name',
      may('administer', 'change topic {topic:name} {partitions=} {settings}'),
      body(topicChange),
      async c => {
        await topics.change(c.req.param('name'), c.req.valid('json'))
        return c.json(done)
      },
    )
    .delete('/:name', may('administer', 'delete topic {topic:name}'), async c => {
      await topics.delete(c.req.param('name'))
      return c.json(done)
    })
    .delete('/:name/records', may('administer', 'delete all records of {topic:name}'), async c => {
      await topics.empty(c.req.param('name'))
      return c.json(done)
    })
}

export function deletedTopicRoutes(topics: Topics) {
  return new Hono()
    .get('/', may('read', 'see the deleted topics'), async c =>
      c.json(await topics.listDeleted(isOpenTo(c, 'topic'))),
    )
    .post(
      '/:name/undelete',
      may('administer', 'undelete topic {topic:name}'),
      body(topicToUndelete),
      async c => {
        const notices = await topics.undelete(c.req.param('name'), c.req.valid('json'))
        return c.json({ ...done, notices })
      },
    )
}
