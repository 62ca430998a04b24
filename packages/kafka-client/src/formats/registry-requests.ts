import { KafkaError } from '../common/errors.ts'
import type { FetchAnswer, FetchRequest } from './fetch-answer.ts'

export interface RegistryOptions {
  readonly headers?: Readonly<Record<string, string>>
  /** Certificate authority of the registry, as PEM text, if Node does not know it. */
  readonly ca?: string | undefined
}

/** The registry has no such schema, subject or version. */
export class UnknownSchemaError extends Error {
  override name = 'UnknownSchemaError'
}

/** Requests to a registry with Confluent's HTTP interface, which Vivarium, Karapace, Apicurio and Redpanda offer. */
export class RegistryRequests {
  readonly #instances: { readonly base: string; readonly headers: Readonly<Record<string, string>> }[]
  readonly #ca: string | undefined

  /** `urls` are the addresses of all instances, separated by commas. They may contain a user and a password. */
  constructor(urls: string, { headers = {}, ca }: RegistryOptions = {}) {
    this.#ca = ca
    this.#instances = urls.split(',').map(url => {
      const { origin, pathname, username, password } = new URL(url.trim())
      const login = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`)
      return {
        base: `${origin}${pathname.replace(/\/$/, '')}`,
        headers: {
          'content-type': 'application/vnd.schemaregistry.v1+json',
          ...(username !== '' && { authorization: `Basic ${login.toString('base64')}` }),
          ...headers,
        },
      }
    })
  }

  get count(): number {
    return this.#instances.length
  }

  /** The request to the instance that is tried now. */
  next(path: string, body?: object): FetchRequest {
    const { base, headers } = this.#instances[0]!
    const content =
      body === undefined
        ? { method: 'GET' as const }
        : { method: 'POST' as const, body: JSON.stringify(body) }
    return { url: `${base}${path}`, ...content, headers, ...(this.#ca !== undefined && { ca: this.#ca }) }
  }

  /** Whether another instance may answer. It is then tried first from now on. */
  shouldTryNext(answer: FetchAnswer): boolean {
    if ('status' in answer && answer.status < 500) return false
    this.#instances.push(this.#instances.shift()!)
    return true
  }

  /**
   * Returns the parsed answer. Throws a retriable KafkaError if a later attempt may succeed, an UnknownSchemaError, or another error if
   * the registry refuses.
   */
  read<T>(path: string, answer: FetchAnswer): T {
    const registry = `the schema registry at ${this.#instances.map(({ base }) => base).join(' and ')}`
    if ('problem' in answer)
      throw new KafkaError(`${registry} does not answer: ${answer.problem}`, { isRetriable: true })
    if (answer.status === 200) return JSON.parse(answer.body)
    const refusal = `${registry} refuses ${path}: ${answer.status} ${answer.body}`
    if (answer.status >= 500) throw new KafkaError(refusal, { isRetriable: true })
    throw answer.status === 404 ? new UnknownSchemaError(refusal) : new Error(refusal)
  }
}

export function versionsOf(subject: string): string {
  return `/subjects/${encodeURIComponent(subject)}/versions`
}
