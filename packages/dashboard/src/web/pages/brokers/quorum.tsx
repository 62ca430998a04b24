import type { BrokersView } from '../../../api/live.ts'
import { SampledBadge } from '../../components/mark.tsx'
import { Table } from '../../components/table.tsx'
import { count, span } from '../../format.ts'
import { isFetching, quorumOf } from '../../quorum-health.ts'

/** The controllers of a KRaft cluster. */
export function Quorum({ quorum }: { quorum: NonNullable<BrokersView['quorum']> }) {
  const { state, text, detail } = quorumOf(quorum)
  const { leaderId, voters } = quorum
  const stateOf = (voter: (typeof voters)[number]) => {
    if (!isFetching(voter))
      return <SampledBadge state="bad">no fetch for {span(voter.silentMs)}</SampledBadge>
    return <SampledBadge state="good">{voter.id === leaderId ? 'leader' : 'follower'}</SampledBadge>
  }
  return (
    <section>
      <h2>Controller quorum</h2>
      <p>
        <SampledBadge state={state}>{text}</SampledBadge> <span class="soft">{detail}</span>
      </p>
      {leaderId === null ? null : (
        <Table
          label="Controllers"
          rows={voters}
          keyOf={row => row.id}
          columns={[
            ['Controller', row => row.id],
            ['State', stateOf],
            ['Lag, in records', row => count(row.lag), 'number'],
          ]}
        />
      )}
    </section>
  )
}
