import { subscribe } from 'node:diagnostics_channel'
import type { Program } from '../../../test-support/src/simulation/host.ts'
import type { StartOptions } from '../../src/index.ts'
import { Instance } from '../../src/runtime/instance.ts'
import { type Disk, foldersOn } from './disk.ts'
import { shop } from './shop.ts'
import type { Workload } from './workload.ts'

// Without a subscriber, clients print a warning whenever the simulated brokers are down.
subscribe('vivarium:kafka-client:warning', () => {})

/** The settings that differ between seeds. */
export interface Variant
  extends Pick<
    StartOptions,
    'guarantee' | 'standbys' | 'commitEvery' | 'retryForMs' | 'maxCacheBytes' | 'untilEnd' | 'clientId'
  > {
  readonly hasCalls: boolean
  /** Whether the calls have a circuit breaker, so that their service may have an outage. */
  readonly hasBreaker: boolean
  readonly isStatic: boolean
  /** Maximum time to open or close the state of a task. */
  readonly diskMs: number
}

/** The service that the shop calls. */
export interface Service {
  /** End of its only outage; null before that. */
  downUntilMs: number | null
}

/** A program that runs one instance of an application. */
export function running(
  { hasCalls, hasBreaker, isStatic, diskMs, ...options }: Variant,
  disk: Disk,
  service: Service,
  onAssigned: (tasks: readonly string[]) => void,
  build: Workload['build'] = shop,
): Program {
  return async process => {
    const { site, name, address } = process
    const check = async () => {
      const isDown = hasBreaker && site.world.nowMs < (service.downUntilMs ?? 0)
      await process.pause(site.world.chance.between(0, 40))
      if (isDown) throw new Error('the service is down')
    }
    const settings: StartOptions = {
      ...process.clusterOptions,
      ...options,
      ...(isStatic && { instanceId: address }),
      sessionTimeout: 2_000,
      onEvent: event => {
        const { type, ...rest } = event
        site.note(type, ` at ${name}: ${JSON.stringify(rest, withMessages)}`)
        if (event.type === 'progress' && event.phase === 'done') site.note('run finished')
        if (event.type === 'assigned') onAssigned([...event.active, ...event.standby])
      },
    }
    const { topology } = build(hasCalls ? check : null, hasBreaker)
    const instance = new Instance(topology, settings, foldersOn(disk, diskMs, process))
    try {
      await instance.start()
    } catch (error) {
      // A start that finds no brokers fails, and the operator tries again.
      if (site.hadTrouble(0, site.world.nowMs)) return site.note('start failed', `: ${error}`)
      throw error
    }
    await Promise.race([instance.done, process.stopping])
    await instance.close()
  }
}

function withMessages(_: string, value: unknown): unknown {
  return value instanceof Error ? value.message : value
}
