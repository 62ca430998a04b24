import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'

export const compacted = {
  'cleanup.policy': 'compact',
  'min.cleanable.dirty.ratio': '0',
  'max.compaction.lag.ms': '500',
}

/** Restores the newest backup into a new cluster. */
export async function restored(from: Stage, more: Parameters<typeof stage>[0] = {}): Promise<Stage> {
  const target = await stage({ seed: 2, brokers: 2, from, ...more })
  await target.restore()
  return target
}

/**
 * Awaits `hook` before each request that the operator sends to a broker. The hook may delay or fail the
 * request.
 */
export function beforeRequests({ cluster }: Stage, hook: (api: string) => unknown): void {
  const send = cluster.broker.bind(cluster)
  cluster.broker = async (...request) => {
    await hook(request[1].name)
    return send(...request)
  }
}

export const configure = ({ run, admin }: Stage, configs: Record<string, string | null>) =>
  run(admin.alterConfigs({ type: 'topic', name: 't' }, configs))
