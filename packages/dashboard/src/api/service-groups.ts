import { isReplayGroup } from '@vivarium/monitor/internal'

/**
 * Whether this is the group that schema registries use for leader election, or one in which replays note their
 * progress, rather than an application's group.
 */
export function isService(group: string): boolean {
  return group === 'schema-registry' || isReplayGroup(group)
}
