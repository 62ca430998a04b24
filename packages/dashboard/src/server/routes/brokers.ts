import { ServerError } from '@vivarium/kafka-client'
import { errorName } from '@vivarium/kafka-protocol'
import { Hono } from 'hono'
import { brokerConfigChange } from '../../api/brokers.ts'
import type { Brokers } from '../brokers/brokers.ts'
import { body, RequestError, resultOf } from '../http.ts'
import { isOpenTo, may, visitOf } from '../users/permissions.ts'
import { requireAllTopics } from './whole-cluster.ts'

export function brokerRoutes(brokers: Brokers) {
  return new Hono()
    .get('/:id', may('read', 'see broker {id}'), async c =>
      c.json(await brokers.describe(idOf(c.req.param('id')), isOpenTo(c, 'topic'))),
    )
    .patch(
      '/:id',
      // The value may be a password, so the handler writes the audit entry.
      may('administer', 'configure broker {id} {name}', { isNoted: false }),
      body(brokerConfigChange),
      async c => {
        const id = idOf(c.req.param('id'))
        const change = c.req.valid('json')
        const action = `configure ${change.isClusterWide ? 'all brokers' : `broker ${id}`} ${change.name}`
        const { note } = visitOf(c)
        try {
          requireAllTopics(c, 'configure brokers')
          const { isPublic } = await brokers.configure(id, change)
          const value = change.value === null ? '(removed)' : isPublic ? change.value : '***'
          note({ action: `${action}=${value}`, result: 'done' })
        } catch (error) {
          // The broker's message can quote the value.
          const reason = error instanceof ServerError ? errorName(error.code) : (error as Error).message
          note({ action, result: resultOf(error), reason })
          throw error
        }
        return c.json({ done: true } as const)
      },
    )
}

function idOf(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new RequestError(400, `${text} is not the id of a broker, such as 1`)
  return Number(text)
}
