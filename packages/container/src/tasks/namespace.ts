import { setTimeout as delay } from 'node:timers/promises'
import { ToolError } from '@vivarium/cli/internal'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { Container } from '../environment.ts'
import { askKubernetes, KubernetesError, type KubernetesObject } from '../kubernetes-api.ts'

const apiGroups = {
  configmaps: 'api/v1',
  secrets: 'api/v1',
  persistentvolumeclaims: 'api/v1',
  statefulsets: 'apis/apps/v1',
  deployments: 'apis/apps/v1',
  jobs: 'apis/batch/v1',
}
type Resource = keyof typeof apiGroups

const fieldManager = 'vivarium-job'
const maxAttempts = 15
const retryBackoffMs = 2_000

/** The objects in the Kubernetes namespace of this pod. */
export class Namespace {
  readonly #container: Container

  constructor(container: Container) {
    this.#container = container
  }

  async list<T = KubernetesObject>(resource: Resource, labelSelector = ''): Promise<T[]> {
    const query = `?${new URLSearchParams({ labelSelector })}`
    return (await this.#ask<{ items: T[] }>('GET', resource, query))?.items ?? []
  }

  /** Returns null if the object does not exist. */
  get<T = KubernetesObject>(resource: Resource, name: string): Promise<T | null> {
    return this.#ask('GET', resource, `/${name}`)
  }

  /** Returns false, and changes nothing, if an object of that name exists. */
  async create(resource: Resource, object: KubernetesObject): Promise<boolean> {
    return (await this.#ask('POST', resource, '', object)) !== null
  }

  /** Returns false if the object does not exist. The value null removes a field. */
  async patch(resource: Resource, name: string, changes: object): Promise<boolean> {
    return (await this.#ask('PATCH', resource, `/${name}`, changes)) !== null
  }

  /**
   * Changes fields that the release's manifests set too, and gives up their ownership. Server-side apply would
   * otherwise refuse the next change of these fields as a conflict.
   */
  async patchManifest(resource: Resource, name: string, changes: object): Promise<void> {
    const path = `/${name}?fieldManager=${fieldManager}`
    const patched = await this.#ask<KubernetesObject>('PATCH', resource, path, changes)
    const managedFields = patched?.metadata.managedFields?.filter(({ manager }) => manager !== fieldManager)
    if (managedFields !== undefined) await this.#ask('PATCH', resource, path, { metadata: { managedFields } })
  }

  async delete(resource: Resource, name: string): Promise<void> {
    await this.#ask('DELETE', resource, `/${name}?propagationPolicy=Background`)
  }

  /** Retries even a refusal, because the Job's Role is as new as the Job, and may not be in effect yet. */
  async #ask<T>(method: string, resource: Resource, rest: string, body?: object): Promise<T | null> {
    const path = `/${apiGroups[resource]}/namespaces/${this.#container.env.NAMESPACE}/${resource}${rest}`
    for (let attempt = 1; ; attempt++) {
      try {
        return await askKubernetes<T>(this.#container, method, path, body)
      } catch (error) {
        if (error instanceof KubernetesError && error.status === (method === 'POST' ? 409 : 404)) return null
        reportIfBug(error)
        if (attempt === maxAttempts)
          throw new ToolError(
            `${method} ${path} failed: ${(error as Error).message}. Fix: let the Jobs reach the API server of Kubernetes, and apply their Role and RoleBinding`,
          )
        await delay(retryBackoffMs)
      }
    }
  }
}
