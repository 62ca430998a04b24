// Sends requests to the API server of Kubernetes, with the service account of this pod.
import { isIPv6 } from 'node:net'
import { askHttp } from '@vivarium/platform/internal'
import { tryParseJson } from '@vivarium/platform/internal/base'
import type { Container } from './environment.ts'

const serviceAccount = '/var/run/secrets/kubernetes.io/serviceaccount'
const timeoutMs = 30_000

export interface KubernetesObject {
  readonly metadata: {
    readonly name: string
    readonly uid?: string
    readonly ownerReferences?: readonly object[]
    readonly creationTimestamp?: string
    readonly labels?: Readonly<Record<string, string>>
    readonly annotations?: Readonly<Record<string, string>>
    readonly managedFields?: readonly { readonly manager: string; readonly fieldsV1?: object }[]
  }
  readonly data?: Readonly<Record<string, string>>
}

/** The API server has refused a request. */
export class KubernetesError extends Error {
  override name = 'KubernetesError'
  readonly status: number

  constructor(status: number, message = `status ${status}`) {
    super(message)
    this.status = status
  }
}

/** Returns the body of the response. The body of a PATCH request is a JSON merge patch. */
export async function askKubernetes<T = KubernetesObject>(
  { env, read }: Container,
  method: string,
  path: string,
  body?: object,
): Promise<T> {
  const token = read(`${serviceAccount}/token`)
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = env
  if (token === null || !host) throw new Error('the container has no service account')
  const response = await askHttp(`https://${isIPv6(host) ? `[${host}]` : host}:${port}${path}`, {
    method,
    ca: read(`${serviceAccount}/ca.crt`) ?? undefined,
    headers: {
      authorization: `Bearer ${token.trim()}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    },
    agent: false,
    body: body && JSON.stringify(body),
    timeoutMs,
  })
  const answer = tryParseJson(response.body) as { message?: string } | undefined
  if (response.status >= 300 || !answer) throw new KubernetesError(response.status, answer?.message)
  return answer as T
}
