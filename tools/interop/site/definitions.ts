// The parts that the definitions of units and of containers share.
import http from 'node:http'
import https from 'node:https'
import type { Service } from './service.ts'
import type { NamespaceSite } from './site.ts'

/** A role of the image. Any other first argument of a container counts as one, too. */
export type Role = 'zookeeper' | 'broker' | 'registry' | 'monitor' | 'dashboard' | (string & {})

export interface Definitions {
  readonly site: NamespaceSite
  readonly isSecure: boolean
  /** Settings on top of the deployment's. `listeners` are the names of a broker's. */
  settingsOf(role: Role, listeners: readonly string[]): Record<string, unknown>
  /** Adapts the addresses in a variable or a file to the protection. */
  rewrite(text: string): string
  get(service: Service, port: number, path: string): ReturnType<typeof get>
}

export interface Defined {
  readonly role: Role
  readonly service: Service
}

/** Sends a GET request, with TLS if there is `access`. The status is 0 if no response arrives. */
export function get(
  host: string,
  port: number,
  path: string,
  access: https.RequestOptions | null,
): Promise<{ status: number; body: string }> {
  return new Promise(resolve => {
    const options = { host, port, path, agent: false, signal: AbortSignal.timeout(5000), ...access }
    const fail = (error: Error) => resolve({ status: 0, body: error.message })
    const request = (access === null ? http : https).get(options, response => {
      response
        .toArray()
        .then(chunks => resolve({ status: response.statusCode!, body: chunks.join('') }), fail)
    })
    request.on('error', fail)
  })
}

/** The probe of a service whose deployment has none: it answers at its port. */
export function defaultProbe({ get }: Definitions, role: Role, ports: Record<string, number> = {}) {
  const usual: Record<string, number> = {
    zookeeper: 8080,
    broker: 8080,
    registry: 8081,
    monitor: 9080,
    dashboard: 8080,
  }
  const port = ports[role] ?? usual[role]
  if (port === undefined) return undefined
  return async (service: Service) => {
    const isServer = role === 'zookeeper' || role === 'broker'
    const { status } = await get(service, port, isServer ? '/ready' : '/')
    return isServer ? status === 200 : status !== 0
  }
}
