import type { ResourceType } from '../security/acls/acl.ts'
import type { Client } from '../security/client.ts'
import type { Handler, PipelinedHandler, RequestContext } from './handler.ts'
import { type Listed, type Permission, partsOf, type Right, refusalCodes } from './permissions.ts'

type Message = Record<string, unknown>

/**
 * The result of authorizing a request: the part of the request that may be served, and the authorization
 * errors to add to the response.
 */
interface Verdict {
  /** Null if no part is allowed. */
  readonly allowed: Message | null
  readonly isWhole: boolean
  complete(response: Message): Message
}

/** Wraps a handler with authorization. */
export function guarded(handler: Handler | PipelinedHandler): Handler | PipelinedHandler {
  const { needs, listed } = handler.permission
  if (needs === undefined && listed === undefined) return handler
  const judge = judgeOf(handler.permission)
  if ('begin' in handler) return guardedPipeline(handler, judge)
  return {
    ...handler,
    handle(request, context, broker) {
      if (!context.client.isRestricted) return handler.handle(request, context, broker)
      const verdict = judge(request as Message, context.client)
      if (verdict.allowed === null) return verdict.complete({})
      const response = handler.handle(verdict.allowed, context, broker)
      if (!(response instanceof Promise)) return verdict.complete(response as Message)
      return response.then(later => verdict.complete(later as Message))
    },
  }
}

function guardedPipeline(handler: PipelinedHandler, judge: Judge): PipelinedHandler {
  return {
    ...handler,
    begin(request, context: RequestContext, broker, reply) {
      if (!context.client.isRestricted) return handler.begin(request, context, broker, reply)
      const { allowed, isWhole, complete } = judge(request as Message, context.client)
      if (!isWhole && (request as { acks?: number }).acks === 0) {
        reply.release(true)
        return reply.close(`its ${handler.api.name} request with acks=0 is not fully authorized`)
      }
      if (allowed === null) {
        reply.release(true)
        return reply.send(complete({}))
      }
      handler.begin(allowed, context, broker, {
        release: isReusable => reply.release(isReusable),
        close: reason => reply.close(reason),
        send: response => reply.send(response === null ? null : complete(response as Message)),
      })
    },
  }
}

type Judge = (request: Message, client: Client) => Verdict

function judgeOf(permission: Permission): Judge {
  const needs = (permission.needs ?? []).map(needOf)
  const { listed } = permission
  const siftListed = listed === undefined ? wholly : authorizationFilterOf(listed)
  return (request, client) => {
    for (const { operation, type, nameOf } of needs) {
      const name = nameOf(request)
      if (name === null || client.may(operation, type, name)) continue
      const response = refuseAll(permission, request, refusalCodes[type])
      return { allowed: null, isWhole: false, complete: () => response }
    }
    return siftListed(request, client)
  }
}

function needOf(right: Right) {
  const [operation, type] = partsOf(right)
  return { operation, type, nameOf: nameInRequest[type] ?? (() => undefined) }
}

/** Where requests name the resource of each permission. Null: the request does not need that permission. */
const nameInRequest: Partial<Record<ResourceType, (request: Message) => string | null>> = {
  Group: ({ groupId }) => groupId as string,
  TransactionalId: ({ transactionalId }) => transactionalId as string | null,
}

function wholly(request: Message): Verdict {
  return { allowed: request, isWhole: true, complete: response => response }
}

function refuseAll({ refuse, listed }: Permission, request: Message, code: number): Message {
  if (refuse !== undefined) return refuse(request as never, code) as Message
  if (listed === undefined) return { errorCode: code }
  const [asked, answered] = listed.fields
  return { [answered]: (request[asked] as never[]).map(item => listed.refuse(item, code)) }
}

/** Splits the resources that a request lists into authorized and unauthorized ones. */
function authorizationFilterOf({ right, fields: [asked, answered], nameOf, typeOf, refuse }: Listed): Judge {
  const [operation, usualType] = partsOf(right)
  const typeIn = typeOf ?? (() => usualType)
  return (request, client) => {
    const items = request[asked] as never[]
    const isAllowed = items.map(item => client.may(operation, typeIn(item), nameOf(item)))
    if (!isAllowed.includes(false)) return wholly(request)
    const refused = items
      .filter((_, at) => !isAllowed[at])
      .map(item => refuse(item, refusalCodes[typeIn(item)]))
    return {
      allowed: isAllowed.includes(true)
        ? { ...request, [asked]: items.filter((_, at) => isAllowed[at]) }
        : null,
      isWhole: false,
      complete: response => ({
        ...response,
        [answered]: [...((response[answered] as object[] | undefined) ?? []), ...refused],
      }),
    }
  }
}
