import { isUtf8 } from 'node:buffer'
import { prometheusText } from '@vivarium/platform'
import { bugsMetric } from '@vivarium/platform/internal/base'
import { type Context, Hono, type Next } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { errors, RegistryError } from '../errors.ts'
import type { RegistryNode } from '../node.ts'
import { candidateOf } from '../operations/candidate.ts'
import { alreadyRegistered } from '../operations/register.ts'
import type { SchemaEnv } from '../operations/schema-env.ts'
import type { Identity } from '../topic/election.ts'
import type { BasicAuth } from './basic-auth.ts'
import { type Forwarding, forward, forwardHeader, UnreachableError } from './forward.ts'
import { guard } from './guard.ts'
import { reads } from './reads.ts'
import { schemaIn, subjectIn } from './requests.ts'
import { answer, answerError, registered, viewIn } from './responses.ts'
import { canonicalPath } from './rewrite.ts'
import { offsetHeader, writes } from './writes.ts'

const maxBodyBytes = 8 * 1024 * 1024
const retryBackoffMs = 200

export interface AppOptions extends Forwarding {
  readonly node: RegistryNode
  /** Checks credentials and permissions; null if authentication is off. */
  readonly login: BasicAuth | null
  /** Whether only this machine can reach the registry. */
  readonly isLocal: boolean
  /** Identifies the registry: its Kafka cluster and its group. */
  clusterId(): { 'kafka-cluster': string; 'schema-registry-cluster': string }
  /** How long a request waits for a leader to be elected. */
  readonly electionTimeoutMs: number
  pause(ms: number): Promise<void>
}

/** The REST API of Confluent's registry. */
export function createApp(options: AppOptions): { fetch(request: Request): Response | Promise<Response> } {
  const { node, login } = options
  const own = new Hono().onError(answerError).route(
    '/',
    writes(decide => node.write(decide)),
  )
  const app = new Hono()
    .onError(answerError)
    .notFound(c => answerError(new RegistryError(404, 'HTTP 404 Not Found'), c))
    .use(bodyLimit({ maxSize: maxBodyBytes, onError: c => answerError(errors.tooLarge(), c) }))
  app.use(guard(options.isLocal))
  if (login !== null) app.use((c, next) => login.check(c, next))
  app.use(refuseOtherEncodings)
  app
    // Producers register their schema at every start. If it is already known, no leader is needed.
    .post('/subjects/:subject/versions', async (c, next) => {
      const known = await responseIfRegistered(node.env, c)
      return known === null ? next() : answer(c, known)
    })
    .use(async (c, next) => (isWrite(c) ? change(c, { ...options, own }) : next()))
    .route('/', reads(node.env))
    .get('/metrics', c => c.text([...prometheusText([bugsMetric], null)].join('')))
    .get('/v1/metadata/id', c => answer(c, { scope: { path: [], clusters: options.clusterId() } }))
    .get('/v1/metadata/version', c => answer(c, { version: 'vivarium', commitId: '' }))
  return {
    fetch: request => {
      const url = new URL(request.url)
      // Permissions are checked after this, so they apply to the subject that an alias stands for.
      const path = canonicalPath(url, request.headers.has(forwardHeader) ? null : node.env.state)
      return app.fetch(
        path === `${url.pathname}${url.search}` ? request : new Request(`${url.origin}${path}`, request),
      )
    },
  }
}

function isWrite(c: Context): boolean {
  const { method, path } = c.req
  return (
    method === 'PUT' ||
    method === 'DELETE' ||
    (method === 'POST' && /^\/subjects\/[^/]+\/versions\/?$/.test(path))
  )
}

/** Returns the response to a registration if the subject already has the schema; otherwise null. */
async function responseIfRegistered(env: SchemaEnv, c: Context): Promise<object | null> {
  try {
    const given = await schemaIn(c)
    // Only the leader is guaranteed to know the latest version.
    const needsNewest =
      given.version !== undefined ||
      given.schema.trim() === '' ||
      given.references?.some(reference => reference.version === -1)
    const known = needsNewest ? null : alreadyRegistered(env, candidateOf(env, subjectIn(c), given), given)
    return known && registered(env, known, given, viewIn(c))
  } catch (error) {
    // Only the leader is guaranteed to know all schemas that this one references.
    if (error instanceof RegistryError) return null
    throw error
  }
}

/** Invalid bytes would otherwise be stored as replacement characters, in a schema that can never be changed. */
async function refuseOtherEncodings(c: Context, next: Next): Promise<void> {
  if (c.req.raw.body !== null && !isUtf8(await c.req.arrayBuffer()))
    throw new RegistryError(400, 'The body is not valid UTF-8. Fix: convert it to UTF-8')
  await next()
}

/** Performs a write, locally or by forwarding it to the leader. Waits for an election to finish. */
async function change(c: Context, options: AppOptions & { own: Hono }): Promise<Response> {
  const { node, own, electionTimeoutMs, pause } = options
  const { method } = c.req
  const body = await c.req.text()
  const { pathname, search } = new URL(c.req.url)
  const again = () =>
    new Request(c.req.url, { method, headers: c.req.raw.headers, ...(body !== '' && { body }) })
  const sendTo = async (writer: Identity) => {
    const headers = Object.fromEntries([...c.req.raw.headers].filter(([name]) => passed.has(name)))
    const response = await forward(writer, { method, path: `${pathname}${search}`, headers, body }, options)
    const offset = response.headers.get(offsetHeader)
    // Read-your-writes: the client's next request to this instance must see the change.
    if (offset !== null) await node.waitForOffset(Number(offset))
    return response
  }
  const isForwarded = c.req.header(forwardHeader) !== undefined
  const deadlineMs = performance.now() + electionTimeoutMs
  for (;;) {
    const writer = await node.writer(Math.max(0, deadlineMs - performance.now()))
    if (writer === null || (isForwarded && writer !== 'self')) throw errors.noWriter()
    try {
      const response = await (writer === 'self' ? own.fetch(again()) : sendTo(writer))
      if (performance.now() >= deadlineMs || !(await shouldRetry(method, response))) return response
    } catch (error) {
      // Do not retry a DELETE that may have reached the leader. If the first attempt has succeeded, the retry
      // would fail, because there is nothing left to delete.
      const mayRetry = method !== 'DELETE' || error instanceof UnreachableError
      if (!mayRetry || performance.now() >= deadlineMs) throw errors.forwarding((error as Error).message)
    }
    await pause(retryBackoffMs)
  }
}

/** Whether the leader's error is temporary, so that the next leader may be able to perform the request. */
async function shouldRetry(method: string, response: Response): Promise<boolean> {
  if (response.status < 500) return false
  const { error_code: code } = (await response.clone().json()) as { error_code?: number }
  return code === errors.noWriter().code || (method !== 'DELETE' && code !== 500)
}

/** Headers that are forwarded to the leader. */
const passed: ReadonlySet<string> = new Set([
  'authorization',
  'content-type',
  'accept',
  'confluent-accept-unknown-properties',
])
