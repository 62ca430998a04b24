import { Hono } from 'hono'
import { aclList, newAcls, newPassword, quotaChange } from '../../api/access.ts'
import type { Access } from '../access.ts'
import { body } from '../http.ts'
import { may } from '../users/permissions.ts'

const done = { done: true } as const

export function accessRoutes(access: Access) {
  return new Hono()
    .get('/', may('read', 'see who may do what'), async c => c.json(await access.describe()))
    .post('/acls', may('administer', 'create ACLs: {acls}'), body(newAcls), async c => {
      await access.allow(c.req.valid('json').acls)
      return c.json(done, 201)
    })
    .delete('/acls', may('administer', 'delete ACLs: {acls}'), body(aclList), async c => {
      await access.remove(c.req.valid('json').acls)
      return c.json(done)
    })
    .put('/users/:name', may('administer', 'set the password of {name}'), body(newPassword), async c => {
      await access.setPassword(c.req.param('name'), c.req.valid('json').password)
      return c.json(done)
    })
    .delete('/users/:name', may('administer', 'delete user {name}'), async c => {
      await access.deleteUser(c.req.param('name'))
      return c.json(done)
    })
    .put('/quotas', may('administer', 'set a quota: {entity} {limits}'), body(quotaChange), async c => {
      await access.limit(c.req.valid('json'))
      return c.json(done)
    })
}
