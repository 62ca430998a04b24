import { type Container, EnvironmentError, type Plan, variablesIn } from './environment.ts'

type Planner = (container: Container) => (Plan & { readonly clusterId?: string | null }) | Promise<Plan>

const watcher = (name: 'planMonitor' | 'planDashboard') => async () =>
  (await import('./watchers.ts')).withAccess((await import('./services.ts'))[name])

/**
 * The server roles that the image can run. `sign` matches the names of environment variables that only this
 * role uses. If no role is named, the container runs the first role whose `sign` matches a variable.
 */
export const roles = {
  registry: {
    sign: /^SCHEMA_REGISTRY_KAFKASTORE_/,
    load: async () => (await import('./services.ts')).planRegistry,
  },
  broker: {
    sign: /^KAFKA_(CFG_)?(ZOOKEEPER_CONNECT|PROCESS_ROLES|(ADVERTISED_)?LISTENERS)$/,
    load: async () => (await import('./broker.ts')).planBroker,
  },
  zookeeper: {
    sign: /^(ZOO_|ZOOKEEPER_(?!SERVERS$)|ALLOW_ANONYMOUS_LOGIN$)/,
    load: async () => (await import('./zookeeper.ts')).planZooKeeper,
  },
  monitor: { sign: null, load: watcher('planMonitor') },
  dashboard: { sign: null, load: watcher('planDashboard') },
} satisfies Record<string, { sign: RegExp | null; load(): Promise<Planner> }>

export type Role = keyof typeof roles

/** The role that the container's command names or, without a command, that its variables imply. */
export function roleOf(command: string | undefined, container: Container): Role {
  const all = Object.keys(roles) as Role[]
  const role = all.find(candidate => {
    const { sign } = roles[candidate]
    return command === undefined
      ? sign !== null && variablesIn(container, sign).length > 0
      : candidate === command
  })
  if (role !== undefined) return role
  const problem =
    command === undefined
      ? 'The variables do not say which server to run'
      : `${command} is neither a server nor a program of this image`
  throw new EnvironmentError(`${problem}. Fix: give the container one of these commands: ${all.join(', ')}`)
}
