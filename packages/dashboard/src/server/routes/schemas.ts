import { Hono } from 'hono'
import { schemaDraft } from '../../api/schemas.ts'
import { body } from '../http.ts'
import type { Subjects } from '../schemas/subjects.ts'
import { isOpenTo, may } from '../users/permissions.ts'

export function schemaRoutes(subjects: Subjects) {
  return new Hono()
    .get('/', may('read', 'see the schemas'), async c =>
      c.json((await subjects.list()).filter(isOpenTo(c, 'subject'))),
    )
    .get('/:subject', may('read', 'see schema {subject:subject}'), async c =>
      c.json(await subjects.describe(c.req.param('subject'))),
    )
    .post('/:subject', may('write', 'register a schema of {subject:subject}'), body(schemaDraft), async c =>
      c.json(await subjects.register(c.req.param('subject'), c.req.valid('json')), 201),
    )
    .post('/:subject/check', may('read', 'see schema {subject:subject}'), body(schemaDraft), async c =>
      c.json(await subjects.check(c.req.param('subject'), c.req.valid('json'))),
    )
}
