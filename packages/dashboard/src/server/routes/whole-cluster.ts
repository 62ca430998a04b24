import type { Context } from 'hono'
import { RequestError } from '../http.ts'
import { visitOf } from '../users/permissions.ts'

/** Refuses an action that affects all topics to a user who is limited to some. */
export function requireAllTopics(c: Context, action: string): void {
  const { name, topics } = visitOf(c).user
  if (topics !== undefined)
    throw new RequestError(
      403,
      `${name} may not ${action}: that affects all topics, and they are limited to ${topics.join(', ')}`,
    )
}
