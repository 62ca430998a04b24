import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { overriding } from '../../../packages/cli/src/commands/up/plan/settings-text.ts'
import { root } from '../../release/published.ts'
import { type Defined, type Definitions, defaultProbe, type Role } from './definitions.ts'
import type { Host } from './host.ts'
import { diskPath } from './root-file-system.ts'

/**
 * Defines a ZooKeeper server and a broker on each of the first three hosts, with the files of
 * docs/guides/deployment.md, monitors on the first two, and the other servers on the first. Every host gets
 * all files, so `host.unit` can run a broker on a fourth host.
 */
export function defineUnits(definitions: Definitions): Defined[] {
  const { hosts } = definitions.site
  const members = hosts.slice(0, 3)
  for (const [index, host] of hosts.entries()) configure(definitions, host, index + 1, members)
  const unit = (role: Role, host: Host, name = role): Defined => ({
    role,
    service: host.unit(`vivarium-${name}`, {
      probe: defaultProbe(definitions, role, { broker: 7011, dashboard: 8090 }),
    }),
  })
  return [
    ...members.map(host => unit('zookeeper', host, 'zookeeper-server')),
    ...members.map(host => unit('broker', host)),
    ...hosts.slice(0, 2).map(host => unit('monitor', host)),
    ...['registry', 'dashboard'].map(role => unit(role, hosts[0]!)),
  ]
}

function configure(
  { settingsOf, rewrite }: Definitions,
  host: Host,
  id: number,
  members: readonly Host[],
): void {
  const guide = readFileSync(join(root, 'docs', 'guides', 'deployment.md'), 'utf8')
  const block = (start: string) => new RegExp(`^\`\`\`\\n(${start}[^\`]*)`, 'm').exec(guide)![1]!
  const properties = (file: string, role: Role, text: string, own: Record<string, unknown> = {}) => {
    const settings = Object.entries({ ...own, ...settingsOf(role, ['PLAINTEXT']) })
    const strings = Object.fromEntries(settings.map(([key, value]) => [key, String(value)]))
    host.write(`/etc/vivarium/${file}`, overriding(rewrite(text), strings))
  }
  const json = (role: Role, own: object) => {
    const config = { ...JSON.parse(rewrite(JSON.stringify(own))), ...settingsOf(role, []) }
    host.write(`/etc/vivarium/${role}.json`, JSON.stringify(config, null, 2))
  }
  const bootstrapServers = members.map(({ name }) => `${name}:9092`)
  const servers = members.map(({ name }, index) => ({ name, myid: index + 1, address: `${name}:2181` }))

  properties('zoo.cfg', 'zookeeper', block('dataDir='))
  host.write(`${diskPath}/zookeeper/myid`, `${id}\n`)
  properties('server.properties', 'broker', block('broker.id='), {
    'broker.id': id,
    'advertised.listeners': `PLAINTEXT://${host.name}:9092`,
  })
  properties('schema-registry.properties', 'registry', '', {
    listeners: 'http://0.0.0.0:8081',
    'host.name': host.name,
    'kafkastore.bootstrap.servers': bootstrapServers.join(','),
  })
  const { receivers: _, ...monitor } = JSON.parse(/^```json\n(\{\n {2}"servers"[^`]*)/m.exec(guide)![1]!)
  json('monitor', { ...monitor, http: { host: '0.0.0.0', port: 9080 } })
  json('dashboard', {
    servers,
    bootstrapServers,
    host: '0.0.0.0',
    // ZooKeeper's AdminServer has 8080.
    port: 8090,
    tokenFile: `${diskPath}/dashboard-token`,
    monitor: `http://${host.name}:9080`,
    schemaRegistry: `http://${host.name}:8081`,
  })
}
