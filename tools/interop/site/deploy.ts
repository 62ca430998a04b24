// Runs a shipped deployment on a site.
import {
  adminSecurity,
  type ClusterProtection,
} from '../../../packages/broker/src/security/protected-cluster.ts'
import { ownCertificates } from '../../../packages/cli/src/commands/up/protection.ts'
import { defineContainers } from './containers.ts'
import { type Definitions, get, type Role } from './definitions.ts'
import { protect, protectedSettings, withProtectedAddresses } from './protection.ts'
import type { Service } from './service.ts'
import type { NamespaceSite } from './site.ts'
import { defineUnits } from './units.ts'
import { kubernetesWorkloads } from './workloads.ts'

export interface DeployOptions {
  /** TLS, SASL and ACLs, as `vivarium up --secure` sets them. */
  readonly secure?: boolean
  /** The roles to start; by default all. The others are defined too, and can be started later. */
  readonly start?: readonly Role[]
  /** Settings on top of the deployment's, by their names in the role's configuration file. */
  readonly settings?: Partial<Record<Role, Readonly<Record<string, unknown>>>>
  /** Kubernetes only: other numbers of pods, by the name of the StatefulSet or Deployment. */
  readonly replicas?: Readonly<Record<string, number>>
}

export interface Deployment {
  /** The services of a role, in the order of their ids. */
  all(role: Role): Service[]
  readonly bootstrapServers: string
  readonly zookeeperConnect: string
  /**
   * Options for a `Cluster` of the Kafka client, with the admin's credentials if the deployment is secure.
   */
  readonly client: { bootstrapServers: string } & Partial<ReturnType<typeof adminSecurity>>
  /** The same credentials as a file for `--command-config` on the operator's machine; null unless secure. */
  readonly clientProperties: string | null
  readonly protection: ClusterProtection | null
  /**
   * Requests a page of a service, with the cluster's certificate if the deployment is secure. Status 0: no
   * response.
   */
  get(service: Service, port: number, path: string): Promise<{ status: number; body: string }>
}

/** Each role starts when those before it are ready. That saves the time of their retries. */
const startOrder: readonly Role[] = ['zookeeper', 'broker']

/** Resolves when the started services are ready. */
export async function deploy(
  site: NamespaceSite,
  kind: 'kubernetes' | 'systemd',
  { secure = false, start, settings = {}, replicas = {} }: DeployOptions = {},
): Promise<Deployment> {
  const workloads = kind === 'systemd' ? [] : kubernetesWorkloads(site.hosts.length, replicas)
  const names = [...site.hosts.map(({ name }) => name), ...new Set(workloads.flatMap(one => one.names))]
  const { protection = null, clientProperties = null } = secure ? await protect(site, names) : {}
  const access = protection && { ...ownCertificates(protection), auth: `admin:${protection.adminPassword}` }
  const definitions: Definitions = {
    site,
    isSecure: secure,
    settingsOf: (role, listeners) => ({
      ...(protection && protectedSettings(role, protection, listeners)),
      ...settings[role],
    }),
    rewrite: text => (protection === null ? text : withProtectedAddresses(text, protection)),
    get: (service, port, path) => get(service.hostname, port, path, access),
  }
  const services =
    kind === 'systemd' ? defineUnits(definitions) : await defineContainers(definitions, workloads)
  const all = (role: Role) => services.filter(one => one.role === role).map(({ service }) => service)
  const roles = start ?? [...new Set(services.map(({ role }) => role))]
  const steps = [
    ...startOrder.map(role => roles.filter(one => one === role)),
    roles.filter(one => !startOrder.includes(one)),
  ]
  for (const step of steps) await Promise.all(step.flatMap(all).map(service => service.start().untilReady()))

  const addresses = (role: Role, port: number) =>
    all(role)
      .map(({ hostname }) => `${hostname}:${port}`)
      .join(',')
  const bootstrapServers = addresses('broker', 9092)
  return {
    all,
    bootstrapServers,
    zookeeperConnect: addresses('zookeeper', 2181),
    client: { bootstrapServers, ...(protection && adminSecurity(protection)) },
    clientProperties,
    protection,
    get: definitions.get,
  }
}
