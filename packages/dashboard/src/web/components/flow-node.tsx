import type { FlowEdge, FlowNode } from '../../api/flow.ts'
import { countAtLeast, counted, rate, span } from '../format.ts'
import { isStale } from '../live.ts'
import { href } from '../location.ts'
import { statusLabels } from './group-status.tsx'
import { LongName } from './long-name.tsx'
import { Mark } from './mark.tsx'

/** A producer that has not written for this long is drawn as idle. */
const idleAfterMs = 30_000

/** The name of a node, as a link if it has a page, and marked if it is in trouble. */
export function NodeName({ node: { kind, name, status = 'unknown', hasTopology } }: { node: FlowNode }) {
  if (kind === 'producer')
    return (
      <span title={name}>
        <LongName name={name || 'no client id'} />
      </span>
    )
  const page = kind === 'topic' ? ['topics', name, 'metrics'] : [hasTopology ? 'streams' : 'groups', name]
  const { state } = statusLabels[status]
  return (
    <span title={name}>
      {state === 'bad' || state === 'warn' ? (
        <>
          <Mark state={state} />{' '}
        </>
      ) : null}
      <a href={href(page)} aria-label={name}>
        <LongName name={name} />
      </a>
    </span>
  )
}

/** Such as `producer, 3 hosts` or `group, stuck`. */
export function nodeDetail({ kind, hosts = 1, recordsPerSecond, status }: FlowNode): string {
  if (kind === 'topic')
    return recordsPerSecond == null
      ? 'topic'
      : `topic, ${recordsPerSecond === 0 ? 'idle' : rate(recordsPerSecond)}`
  if (kind === 'producer') return hosts > 1 ? `producer, ${counted(hosts, 'host')}` : 'producer'
  return status === undefined
    ? kind
    : `${kind}, ${isStale.value ? 'last known: ' : ''}${statusLabels[status].text}`
}

export function isIdle({ idleMs = 0, recordsPerSecond }: FlowEdge): boolean {
  return idleMs > idleAfterMs || recordsPerSecond === 0
}

/** The rate of an edge and its lag, as far as they are known. */
export function edgeFacts({ recordsPerSecond, idleMs = 0, lag, isPartial }: FlowEdge): string[] {
  if (idleMs > idleAfterMs) return [`${span(idleMs)} ago`]
  return [
    ...(recordsPerSecond === null ? [] : [recordsPerSecond === 0 ? '0/s' : rate(recordsPerSecond)]),
    ...(lag === undefined ? [] : [`lag ${countAtLeast(lag, isPartial)}`]),
  ]
}
