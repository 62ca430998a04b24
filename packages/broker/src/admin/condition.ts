import type { Broker } from '../broker.ts'
import { diskProblems } from './disk-faults.ts'

/** The broker's lifecycle phase. */
export type Phase = 'starting' | 'running' | 'stopping'

/** Reasons why the broker is not ready for clients. Empty if it is. */
export function notReadyBecause(phase: Phase, { zookeeper, earlyRequests }: Broker): string[] {
  if (phase === 'starting')
    return ['The broker is starting: it is loading its logs or registering in ZooKeeper.']
  if (phase === 'stopping') return ['The broker is shutting down.']
  const reasons: string[] = []
  if (!zookeeper.isConnected) reasons.push('The broker has lost its connection to ZooKeeper.')
  if (!earlyRequests.isClusterKnown)
    reasons.push('No controller has sent the cluster metadata to the broker yet, so clients have to wait.')
  return reasons
}

/** Describes the problems that an operator should look at. The broker keeps running. */
export function problemsOf({ zookeeper, replicas, tiered, hanging, sharing }: Broker): string[] {
  const problems: string[] = []
  if (!zookeeper.isConnected) problems.push('The connection to ZooKeeper is lost.')
  for (const { path, failure, damaged } of replicas.directories()) {
    if (failure !== null) problems.push(`The log directory ${path} has failed: ${failure.message}`)
    else if (damaged.length > 0)
      problems.push(
        `Partitions in ${path} that are offline, because their logs have failed: ${damaged.slice(0, 20).join(', ')}${damaged.length > 20 ? ', …' : ''}.`,
      )
  }
  problems.push(...diskProblems(replicas))
  let refusing = 0
  let behind = 0
  for (const { isLeader, isr, effectiveMinIsr, isUnderReplicated } of replicas.partitions()) {
    if (!isLeader) continue
    if (isr.length < effectiveMinIsr) refusing++
    else if (isUnderReplicated) behind++
  }
  if (replicas.lostLogs > 0)
    problems.push(
      `Partitions whose records are lost, because the disk came back empty while this broker led them: ${replicas.lostLogs}.`,
    )
  problems.push(...(tiered?.problems() ?? []), ...hanging.problems())
  problems.push(...sharing.deadLetters.failures.values())
  if (refusing > 0) problems.push(`Partitions below min.insync.replicas, which reject acks=all: ${refusing}.`)
  if (behind > 0) problems.push(`Other under-replicated partitions: ${behind}.`)
  return problems
}
