import type { BrokersView } from '../../api/live.ts'
import { Marked } from '../components/mark.tsx'
import { Table } from '../components/table.tsx'
import { count, span } from '../format.ts'
import { isFetching, quorumOf } from '../quorum-health.ts'

/** The controllers of a KRaft cluster. */
export function Quorum({ quorum }: { quorum: NonNullable<BrokersView['quorum']> }) {
  const { state, text, detail } = quorumOf(quorum)
  const { leaderId, voters } = quorum
  const stateOf = (voter: (typeof voters)[number]) => {
    if (!isFetching(voter)) return <Marked state="bad">no fetch for {span(voter.silentMs)}</Marked>
    return <Marked state="good">{voter.id === leaderId ? 'leader' : 'follower'}</Marked>
  }
  return (
    <section>
      <h2>Controller quorum</h2>
      <p>
        <Marked state={state}>{text}</Marked> <span class="soft">{detail}</span>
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
