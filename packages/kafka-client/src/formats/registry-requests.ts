import { tryParseJson } from '@vivarium/platform/internal/base'
import { KafkaError } from '../common/errors.ts'
import type { FetchAnswer, FetchRequest } from './fetch-answer.ts'
import type { Steps } from './steps.ts'

export interface RegistryOptions {
  readonly headers?: Readonly<Record<string, string>>
  /** Certificate authority of the registry, as PEM text, if Node does not know it. */
  readonly ca?: string | undefined
}

/** The registry has no such schema, subject or version. */
export class UnknownSchemaError extends Error {
  override name = 'UnknownSchemaError'
  /** Whether the response has one of a registry's error codes, such as 40403. Any proxy can answer 404. */
  readonly isConfirmed: boolean

  constructor(message: string, isConfirmed = true) {
    super(message)
    this.isConfirmed = isConfirmed
  }
}

/** The registry refuses a request, and would do so again. */
export class RefusedError extends Error {
  readonly status: number
  /** The registry's own explanation, without the request. */
  readonly reason: string

  constructor(message: string, status: number, reason = message) {
    super(message)
    this.reason = reason
    this.status = status
  }
}

/**
 * Sends requests to a schema registry with Confluent's HTTP API, such as Vivarium, Karapace, Apicurio or
 * Redpanda.
 */
export class RegistryRequests {
  readonly #instances: { readonly base: string; readonly headers: Readonly<Record<string, string>> }[]
  /**
   * `options.ca` is read again for each request, so that renewed CA certificates take effect without a
   * restart.
   */
  readonly #options: RegistryOptions
  /** The instance that answered last. */
  #current = 0

  /**
   * `urls` lists the addresses of all registry instances, separated by commas. An address may contain a user
   * and a password.
   */
  constructor(urls: string, options: RegistryOptions = {}) {
    const { headers = {} } = options
    this.#options = options
    this.#instances = urls.split(',').map(url => {
      const { origin, pathname, username, password } = new URL(url.trim())
      const credentials = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`)
      return {
        base: `${origin}${pathname.replace(/\/$/, '')}`,
        headers: {
          'content-type': 'application/vnd.schemaregistry.v1+json',
          'confluent-accept-unknown-properties': 'true',
          ...(username !== '' && { authorization: `Basic ${credentials.toString('base64')}` }),
          ...headers,
        },
      }
    })
  }

  /**
   * Tries the registry's instances in turn until an instance answers. Throws an UnknownSchemaError, a
   * RefusedError or, if a later attempt may succeed, a retriable KafkaError.
   */
  *ask<T>(path: string, body?: object): Steps<T> {
    const first = this.#current
    for (let attempt = 0; ; attempt++) {
      const at = (first + attempt) % this.#instances.length
      const answer = yield this.#request(at, path, body)
      if (!isTransient(answer)) this.#current = at
      else if (attempt + 1 < this.#instances.length) continue
      return this.#read(path, answer)
    }
  }

  /** Finds a schema by its id, in the context of `subject`. */
  *byId<T>(id: number, subject: string, format?: string): Steps<T> {
    try {
      return yield* this.ask<T>(idPath(id, subject, format))
    } catch (error) {
      // The record may have been written for another subject of the context, as in a repartition topic.
      const context = inContextOf(subject, '')
      if (!(error instanceof UnknownSchemaError) || context === subject) throw error
      return yield* this.ask<T>(idPath(id, context, format))
    }
  }

  #request(instance: number, path: string, body?: object): FetchRequest {
    const { base, headers } = this.#instances[instance]!
    const content =
      body === undefined
        ? { method: 'GET' as const }
        : { method: 'POST' as const, body: JSON.stringify(body) }
    const { ca } = this.#options
    return { url: `${base}${path}`, ...content, headers, ...(ca !== undefined && { ca }) }
  }

  #read<T>(path: string, answer: FetchAnswer): T {
    const registry = `the schema registry at ${this.#instances.map(({ base }) => base).join(' and ')}`
    if ('problem' in answer)
      throw new KafkaError(`${registry} does not answer: ${answer.problem}`, { isRetriable: true })
    if (answer.status === 200) return JSON.parse(answer.body)
    const { error_code: code, message } = tryParseJson(answer.body) ?? {}
    const refusal = `${registry} refuses ${path.split('?')[0]}: ${answer.status} ${answer.body}`
    if (isTransient(answer)) throw new KafkaError(refusal, { isRetriable: true })
    if (answer.status === 404) throw new UnknownSchemaError(refusal, Math.floor(code / 100) === 404)
    throw new RefusedError(refusal, answer.status, message)
  }
}

function isTransient(answer: FetchAnswer): boolean {
  return 'problem' in answer || answer.status >= 500 || answer.status === 408 || answer.status === 429
}

/**
 * Prefixes `name` with the schema context of `subject`. A name that already has a context, such as
 * `:.staging:orders`, is returned unchanged.
 */
export function inContextOf(subject: string, name: string): string {
  return name.startsWith(':.') ? name : `${/^:\.[^:]*:/.exec(subject)?.[0] ?? ''}${name}`
}

export function idPath(id: number, subject: string, format?: string): string {
  const query = new URLSearchParams({
    ...(subject !== '' && { subject }),
    ...(format !== undefined && { format }),
  })
  return `/schemas/ids/${id}${query.size === 0 ? '' : `?${query}`}`
}

export function versionsOf(subject: string): string {
  return `/subjects/${encodeURIComponent(subject)}/versions`
}
