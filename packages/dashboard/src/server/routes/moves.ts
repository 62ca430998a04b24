import { Hono } from 'hono'
import { drainedBroker, moveLimit, newDrain, newMoves, planQuery } from '../../api/moves.ts'
import { body, query, RequestError } from '../http.ts'
import type { Moves } from '../moves/moves.ts'
import { isOpenTo, may, visitOf } from '../users/permissions.ts'
import { requireAllTopics } from './whole-cluster.ts'

const done = { done: true } as const

export function moveRoutes(moves: Moves) {
  return new Hono()
    .get('/', may('read', 'see reassignments'), async c => c.json(await moves.progress()))
    .get('/rebalance', may('read', 'see reassignments'), async c => {
      const status = await moves.rebalance()
      // Hide the reason why a rebalance is waiting from users who are restricted to some topics, because the
      // reason may name any topic.
      if (status?.problem && visitOf(c).user.topics !== undefined)
        status.problem = 'Only users with access to all topics can see the reason.'
      return c.json(status)
    })
    .get('/plan', may('read', 'plan reassignments {topic:topic}'), query(planQuery), async c => {
      const plan = c.req.valid('query')
      if (plan.goal !== 'replication') requireAllTopics(c, 'plan reassignments for the cluster')
      return c.json(await moves.plan(plan))
    })
    .post(
      '/',
      may('administer', 'reassign partitions {limit=}: {moves}', { checksScope: true }),
      body(newMoves),
      async c => {
        const wanted = c.req.valid('json')
        const isOpen = isOpenTo(c, 'topic')
        const hidden = wanted.moves.find(({ topic }) => !isOpen(topic))
        if (hidden !== undefined) throw new RequestError(403, `the topic ${hidden.topic} is not open to you`)
        if (wanted.limit !== null) requireAllTopics(c, 'throttle replication')
        await moves.start(wanted)
        return c.json(done, 201)
      },
    )
    .post('/drain', may('administer', 'drain broker {broker} {limit=}'), body(newDrain), async c => {
      const { broker, limit } = c.req.valid('json')
      await moves.drain(broker, limit)
      return c.json(done, 201)
    })
    .delete(
      '/drain',
      may('administer', 'undo the drain of broker {broker}'),
      body(drainedBroker),
      async c => {
        await moves.undrain(c.req.valid('json').broker)
        return c.json(done)
      },
    )
    .put('/limit', may('administer', 'throttle reassignments {limit=}'), body(moveLimit), async c => {
      requireAllTopics(c, 'throttle replication')
      await moves.limit(c.req.valid('json').limit)
      return c.json(done)
    })
    .delete('/', may('administer', 'cancel reassignments'), async c => {
      requireAllTopics(c, 'cancel all reassignments')
      await moves.cancel()
      return c.json(done)
    })
}
