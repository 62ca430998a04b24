import { fileURLToPath } from 'node:url'

/** The servers of one party to a comparison. */
export type Side =
  /** This clone, or the earlier version that `--baseline` names. `root` is the folder that holds `bin/`. */
  { readonly name: 'ours' | 'baseline'; readonly root: string } | { readonly name: Peer }

/** `apache`: ZooKeeper 3.9, and Kafka 3.9 on top of it. `kraft`: Kafka 4 with KRaft. */
export const peers = ['apache', 'kraft'] as const
export type Peer = (typeof peers)[number]

export const ownRoot = fileURLToPath(new URL('../..', import.meta.url))
export const ours = { name: 'ours', root: ownRoot } as const satisfies Side

/** The title of a peer that does much less work than Vivarium, and only shows what the machine can do. */
export const plainCopy = 'rsyslog, only copying lines'
/** The title of a loop that only writes and syncs files, and shows what the disk can do. */
export const plainDisk = 'the disk alone'
/** The title of a program that only moves the bytes of a workload, for want of a peer that does the same work. */
export const bareCost = 'the bare cost'

const titles: Readonly<Record<string, string>> = { ours: 'Vivarium', apache: 'Apache', kraft: 'Kafka 4' }

/** The title of a side's column. */
export function titleOf(side: string): string {
  return titles[side] ?? side
}

export function withoutKraft<T extends Pick<Side, 'name'>>(sides: readonly T[]): T[] {
  return sides.filter(({ name }) => name !== 'kraft')
}

export function has(sides: readonly Side[], peer: Peer): boolean {
  return sides.some(({ name }) => name === peer)
}
