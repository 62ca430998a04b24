// Finds the znodes that are running out of sequence numbers. It reads the tree as a client, so it also works
// with Apache's servers, which do not warn.

import { errorCode, type ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import type { Stat } from '@vivarium/zookeeper-protocol'
import {
  describeSequence,
  highSequenceNumber,
  lastSequenceNumber,
  nextSequenceNumber,
  sequenceRemedy,
} from '@vivarium/zookeeper-protocol/internal'
import { type Finding, problem, warning } from './finding.ts'
import { concurrentReads } from './znodes.ts'

/** Bounds the load on the ensemble. Our servers' logs name the znodes that the search does not reach. */
const maxZnodes = 20_000
/** Larger lists of children are hardly parents of locks, and would use up the whole search. */
const maxChildren = 5_000
const unreadable: readonly number[] = [errorCode.NONODE, errorCode.NOAUTH]

/** Searches the upper levels of the tree, as far as this client may read them. */
export async function examineSequences(zk: ZooKeeper): Promise<Finding[]> {
  const findings: Finding[] = []
  const paths = ['/']
  for (let at = 0; at < paths.length; ) {
    const batch = paths.slice(at, at + concurrentReads)
    at += batch.length
    const mayDescend = paths.length < maxZnodes
    for (const znode of await Promise.all(batch.map(path => read(zk, path, mayDescend)))) {
      if (znode === null) continue
      const parent = znode.path === '/' ? '' : znode.path
      for (const name of znode.children.slice(0, maxZnodes - paths.length)) paths.push(`${parent}/${name}`)
      findings.push(...assess(znode))
    }
  }
  return findings
}

interface Znode {
  path: string
  stat: Stat
  /** Empty if they were not listed. */
  children: string[]
}

async function read(zk: ZooKeeper, path: string, mayDescend: boolean): Promise<Znode | null> {
  try {
    const stat = await zk.exists(path)
    if (stat === null) return null
    const isListed = mayDescend && stat.numChildren > 0 && stat.numChildren <= maxChildren
    return { path, stat, children: isListed ? (await zk.getChildren(path)).children : [] }
  } catch (error) {
    if (error instanceof ZooKeeperError && unreadable.includes(error.code)) return null
    throw error
  }
}

function assess({ path, stat, children }: Znode): Finding[] {
  const next = nextSequenceNumber(stat)
  const mayBeSequential = children.length === 0 || children.some(name => /\d{10}$/.test(name))
  if (next < highSequenceNumber || !mayBeSequential) return []
  const finding = next === lastSequenceNumber ? problem : warning
  return [finding(`znode ${path}`, describeSequence(next), sequenceRemedy)]
}
