import { Hono } from 'hono'
import { election } from '../../api/elections.ts'
import { body } from '../http.ts'
import type { Topics } from '../topics/topics.ts'
import { may } from '../users/permissions.ts'
import { requireAllTopics } from './whole-cluster.ts'

export function electionRoutes(topics: Topics) {
  return new Hono().post(
    '/',
    may('administer', 'elect {type} leaders {source:topic} {partition=}'),
    body(election),
    async c => {
      const wanted = c.req.valid('json')
      if (wanted.topic === undefined) requireAllTopics(c, 'elect all leaders')
      return c.json(await topics.electLeaders(wanted))
    },
  )
}
