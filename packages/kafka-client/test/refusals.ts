// ACLs and a schema registry whose refusals a test can switch on and off, in virtual time.
import { announceRegistry } from '../src/formats/local-registries.ts'
import type { Acl, Admin } from '../src/index.ts'

export const withAcls = {
  'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

export type Access = Pick<Acl, 'resourceType' | 'resourceName' | 'operation'>

/** Denies an access to the client on `host`. Resolves to a function that grants it again. */
export async function deny(admin: Admin, host: string, access: Access): Promise<() => Promise<unknown>> {
  const denial = {
    ...access,
    patternType: 'LITERAL',
    principal: 'User:*',
    host,
    permissionType: 'DENY',
  } as const
  // Once a resource has an ACL, everybody needs one.
  await admin.createAcls([{ ...denial, host: '*', operation: 'ALL', permissionType: 'ALLOW' }])
  await admin.createAcls([denial])
  return () => admin.deleteAcls(denial)
}

/** Responses that say nothing about the schema that was asked for. */
export const registryTroubles = {
  'wrong password': { status: 401, body: '{"error_code":40101,"message":"Unauthorized"}' },
  'missing permission': { status: 403, body: '{"error_code":40301,"message":"Forbidden"}' },
  overload: { status: 503, body: '' },
  'proxy without a route': { status: 404, body: 'default backend - 404' },
  'proxy that expects TLS': { status: 400, body: '<html>Bad Request</html>' },
  'login page': { status: 200, body: '<html>Sign in</html>' },
  'empty response': { status: 200, body: '{}' },
}

let registries = 0

/** A registry in which the ids 1 to 100 stand for the Avro schema "string". */
export class FlakyRegistry implements Disposable {
  readonly url = `http://registry-${++registries}.invalid`
  /** While this is set, it is the response to every request. */
  trouble: { status: number; body: string } | null = null
  /** The body of the response for an unknown id or subject. */
  notFound = '{"error_code":40403,"message":"Schema not found"}'
  readonly [Symbol.dispose] = announceRegistry(this.url, ({ url, method }) => {
    const { pathname } = new URL(url)
    if (this.trouble !== null) return this.trouble
    if (method === 'POST') return { status: 200, body: '{"id":1}' }
    if (pathname === '/schemas/types') return { status: 200, body: '["AVRO"]' }
    const isKnown = Number(/^\/schemas\/ids\/(\d+)$/.exec(pathname)?.[1]) <= 100
    return isKnown
      ? { status: 200, body: JSON.stringify({ schema: '"string"' }) }
      : { status: 404, body: this.notFound }
  })
}

export const unknownSchemaId = 999

/** Encodes a text of less than 64 bytes as Avro, after a schema id. */
export function avroText(schemaId: number, text: string): Buffer {
  const head = Buffer.from([0, 0, 0, 0, 0, 2 * text.length])
  head.writeInt32BE(schemaId, 1)
  return Buffer.concat([head, Buffer.from(text)])
}
