import type { HttpBindings } from '@hono/node-server'
import { getConnInfo } from '@hono/node-server/conninfo'
import { Refusal } from '@vivarium/jobs/internal'
import { BufferFullError, KafkaError, ServerError } from '@vivarium/kafka-client'
import { DeliveryTimeoutError } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { ZooKeeperError, errorCode as zooKeeperCode } from '@vivarium/zookeeper-client'
import type { Context } from 'hono'
import { validator } from 'hono/validator'
import type { z } from 'zod'
import type { AuditEntry } from '../api/users.ts'

type Status = 400 | 403 | 404 | 409 | 428 | 500 | 502 | 503

/** A request that cannot be carried out, with a reason that users understand. */
export class RequestError extends Error {
  readonly status: Status

  constructor(status: Status, message: string, options?: ErrorOptions) {
    super(message, options)
    this.status = status
  }
}

/** Whether the body is one JSON value. This accepts every content type that `body` accepts. */
export function hasJsonBody(c: Context): boolean {
  return /^application\/([^;]*\+)?json\b/i.test(c.req.header('content-type') ?? '')
}

/** Validates a JSON body. */
export function body<T extends z.ZodType>(schema: T) {
  return validator('json', (value, c) => {
    // Reject other content types. The validator would treat such a body as `{}`, and silently drop the
    // request's options.
    if (!hasJsonBody(c))
      throw new RequestError(400, 'the body needs the header content-type: application/json')
    return parsed(schema, value)
  })
}

/** Validates query parameters. They arrive as text, so numbers need `z.coerce`. */
export function query<T extends z.ZodType>(schema: T) {
  return validator('query', value => parsed(schema, value))
}

function parsed<T extends z.ZodType>(schema: T, value: unknown): z.output<T> {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  const [issue] = result.error.issues
  const where = issue!.path.join('.')
  throw new RequestError(400, where === '' ? issue!.message : `${where}: ${issue!.message}`)
}

const statusOfRefusal = { missing: 404, invalid: 400, conflict: 409 } as const
const statusOfKafka: Record<number, Status> = {
  [errorCode.UNKNOWN_TOPIC_OR_PARTITION]: 404,
  [errorCode.GROUP_ID_NOT_FOUND]: 404,
  [errorCode.TOPIC_ALREADY_EXISTS]: 409,
  [errorCode.NON_EMPTY_GROUP]: 409,
  [errorCode.GROUP_SUBSCRIBED_TO_TOPIC]: 409,
}
const statusOfZooKeeper: Record<number, Status> = {
  [zooKeeperCode.NONODE]: 404,
  [zooKeeperCode.BADVERSION]: 409,
  [zooKeeperCode.NODEEXISTS]: 409,
  [zooKeeperCode.NOTEMPTY]: 409,
  [zooKeeperCode.NOAUTH]: 403,
  [zooKeeperCode.BADARGUMENTS]: 400,
  [zooKeeperCode.INVALIDACL]: 400,
  [zooKeeperCode.NOCHILDRENFOREPHEMERALS]: 400,
}

/** Explanations of frequent refusals for users. */
const explained: Record<number, string> = {
  [errorCode.UNKNOWN_TOPIC_OR_PARTITION]: 'it does not exist',
  [errorCode.GROUP_ID_NOT_FOUND]: 'it does not exist',
  [errorCode.TOPIC_ALREADY_EXISTS]: 'choose another name',
  [errorCode.NON_EMPTY_GROUP]: 'it still has members; stop them first',
  [errorCode.GROUP_SUBSCRIBED_TO_TOPIC]: 'a member still subscribes to the topic',
}

const explainedByZooKeeper: Record<number, string> = {
  [zooKeeperCode.NONODE]: 'does not exist',
  [zooKeeperCode.BADVERSION]: 'was changed by somebody else since you opened it',
  [zooKeeperCode.NODEEXISTS]: 'exists already',
  [zooKeeperCode.INVALIDACL]:
    'cannot get this ACL, because ZooKeeper does not know a scheme or accept an id in it',
  [zooKeeperCode.NOCHILDRENFOREPHEMERALS]: 'cannot be created, because its parent is ephemeral',
  [zooKeeperCode.NOAUTH]: 'is protected by an ACL that does not allow this to the dashboard’s ZooKeeper user',
}

function explain(error: Error): string {
  if (error instanceof ZooKeeperError && error.path != null && error.code in explainedByZooKeeper)
    return `${error.path} ${explainedByZooKeeper[error.code]} (${error.message})`
  const words = error instanceof ServerError ? explained[error.code] : undefined
  return words === undefined ? error.message : `${error.message}: ${words}`
}

/** Answers with `{ "error": "…" }` and a matching status. */
export function answerError(error: Error, c: Context): Response {
  reportIfBug(error)
  // A RequestError has its own words for that.
  const isInDoubt = c.req.method !== 'GET' && !(error instanceof RequestError) && isUnanswered(error)
  const doubt = isInDoubt ? '. The outcome is unknown, so check it before you try again' : ''
  return c.json({ error: explain(error) + doubt }, statusOf(error))
}

/** Says what has become of a change that ended with this error. */
export function resultOf(error: unknown): AuditEntry['result'] {
  if (isUnanswered(error)) return 'unknown'
  return error instanceof Error && statusOf(error) === 403 ? 'refused' : 'failed'
}

/** Says what has become of a request that has been answered. */
export function resultOfRequest(c: Context): AuditEntry['result'] {
  if (c.res.ok) return 'done'
  if (c.req.method !== 'GET' && isUnanswered(c.error)) return 'unknown'
  return c.res.status === 403 ? 'refused' : 'failed'
}

const unansweredByKafka: ReadonlySet<number> = new Set([
  errorCode.REQUEST_TIMED_OUT,
  errorCode.NETWORK_EXCEPTION,
  errorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
])
const unansweredByZooKeeper: ReadonlySet<number> = new Set([
  zooKeeperCode.CONNECTIONLOSS,
  zooKeeperCode.OPERATIONTIMEOUT,
  zooKeeperCode.SESSIONEXPIRED,
])

/** Whether a server may have carried out the request that failed with this error, or with its cause. */
function isUnanswered(error: unknown): boolean {
  if (!(error instanceof Error) || error instanceof BufferFullError) return false
  if (error instanceof ServerError) return unansweredByKafka.has(error.code)
  if (error instanceof ZooKeeperError) return unansweredByZooKeeper.has(error.code)
  // The other retriable errors are lost connections, and a schema registry that does not answer.
  if (error instanceof DeliveryTimeoutError || (error instanceof KafkaError && error.isRetriable)) return true
  return isUnanswered(error.cause)
}

function statusOf(error: Error): Status {
  if (error instanceof RequestError) return error.status
  if (error instanceof Refusal) return statusOfRefusal[error.kind]
  if (error instanceof ServerError) return statusOfKafka[error.code] ?? (error.isRetriable ? 502 : 400)
  if (error instanceof KafkaError) return 502
  if (error instanceof ZooKeeperError) return statusOfZooKeeper[error.code] ?? 502
  return 500
}

/** Closes the connection of a request, so that its client sees that the response is incomplete. */
export function disconnect(c: Context): void {
  const { outgoing } = c.env as HttpBindings
  outgoing.destroy()
}

/** Calls `listener` once the response is complete, or its connection has closed. */
export function onClosed(c: Context, listener: () => void): void {
  const { outgoing } = c.env as HttpBindings
  if (outgoing.closed) listener()
  else outgoing.once('close', listener)
}

/** The address from which a request came. */
export function addressOf(c: Context): string {
  // Strip the prefix that IPv4 addresses have on a dual-stack socket.
  return (getConnInfo(c).remote.address ?? 'somebody').replace(/^::ffff:(?=\d+\.)/, '')
}
