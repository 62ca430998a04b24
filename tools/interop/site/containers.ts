import { type Defined, type Definitions, defaultProbe } from './definitions.ts'
import type { Host } from './host.ts'
import { monitorSecret } from './protection.ts'
import { diskPath } from './root-file-system.ts'
import type { Service } from './service.ts'
import type { ContainerSpec, Mount, Workload } from './workloads.ts'

/** Defines the containers of all workloads, spread over the hosts. */
export async function defineContainers(
  definitions: Definitions,
  workloads: readonly Workload[],
): Promise<Defined[]> {
  const { hosts } = definitions.site
  const defined: Defined[] = []
  for (const { hostname, names, ordinal, graceMs, containers } of workloads) {
    const host = hosts[ordinal % hosts.length]!
    const pod = await host.pod(hostname, names)
    for (const container of containers) {
      const { name, role, command } = container
      const own = container.env({ podIP: pod.address(), hostIP: host.address, nodeName: host.name })
      const env = withSettings(definitions, role, own, names[0]!)
      const mounts = Object.entries(container.mounts).map(([path, mount]) => [
        path,
        folderOf(mount, host, `/run/files/${name}${path}`),
      ])
      const spec = {
        name,
        hostname: names[0]!,
        command,
        env,
        graceMs,
        probe: probeOf(definitions, container),
      }
      defined.push({ role, service: pod.container(spec, Object.fromEntries(mounts), container.isReadOnly) })
    }
  }
  return defined
}

function folderOf(mount: Mount, host: Host, spare: string): string {
  if ('volume' in mount) return `${diskPath}/volumes/${mount.volume}`
  for (const [name, text] of Object.entries(mount.files)) host.write(`${spare}/${name}`, text)
  return spare
}

function probeOf(definitions: Definitions, { role, probe }: ContainerSpec) {
  if (probe === null) return defaultProbe(definitions, role)
  return async (service: Service) => (await definitions.get(service, probe.port, probe.path)).status === 200
}

/** Adds settings in the form that the image takes for this role. */
function withSettings(
  { settingsOf, rewrite, isSecure }: Definitions,
  role: string,
  own: Record<string, string>,
  dnsName: string,
): Record<string, string> {
  const env = Object.fromEntries(Object.entries(own).map(([name, value]) => [name, rewrite(value)]))
  const listeners = (env.KAFKA_ADVERTISED_LISTENERS ?? '').split(',').map(one => one.split(':')[0]!)
  const settings = settingsOf(role, listeners)
  const entries = Object.entries(settings)
  const prefix = { broker: 'KAFKA_', registry: 'SCHEMA_REGISTRY_' }[role]
  if (prefix !== undefined)
    for (const [key, value] of entries)
      env[prefix + key.toUpperCase().replace(/[._-]/g, sign => '_'.repeat('._-'.indexOf(sign) + 1))] =
        String(value)
  else if (role === 'zookeeper')
    env.ZOO_CFG_EXTRA = [env.ZOO_CFG_EXTRA ?? '', ...entries.map(([key, value]) => `${key}=${value}`)].join(
      ' ',
    )
  else if (entries.length > 0)
    env.CONFIG_EXTRA = JSON.stringify({ ...JSON.parse(env.CONFIG_EXTRA ?? '{}'), ...settings })
  if (isSecure && role !== 'registry') env.VIVARIUM_MONITOR_SECRET = monitorSecret
  // The certificate has names, not addresses.
  if (role === 'registry' && isSecure) env.SCHEMA_REGISTRY_HOST_NAME = dnsName
  return env
}
