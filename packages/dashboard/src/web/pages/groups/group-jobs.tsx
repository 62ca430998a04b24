import type { GivenUpJobs, GroupDetails } from '../../../api/groups.ts'
import { Table } from '../../components/table.tsx'
import { count, counted } from '../../format.ts'
import { type Attempt, attemptsOf } from '../../job-attempts.ts'
import { href } from '../../location.ts'

/**
 * Shows a share group's records by delivery attempt, and the dead letter topic for records that keep failing.
 */
export function Jobs({ group: { look, givenUp } }: { group: GroupDetails }) {
  const rows = look?.attempts ? attemptsOf(look.attempts, look.lag) : null
  const deliveryOf = ({ attempt }: Attempt) => (
    <>
      {attempt}
      {attempt === givenUp?.mostAttempts ? <span class="soft"> the last</span> : null}
    </>
  )
  return (
    <>
      <h2>Jobs</h2>
      {rows === null ? (
        <p class="soft">
          The monitor does not know which jobs are acquired: it gets no metrics from the brokers.
        </p>
      ) : (
        <Table
          label="Jobs"
          rows={rows}
          keyOf={row => row.attempt}
          columns={[
            ['Delivery', deliveryOf],
            ['Acquired', row => count(row.held), 'number'],
            ['Available', row => count(row.waiting), 'number'],
          ]}
        />
      )}
      {givenUp === null ? null : <GivenUp {...givenUp} />}
    </>
  )
}

function GivenUp({ mostAttempts, topic, letters }: GivenUpJobs) {
  return (
    <p>
      Jobs that are rejected{mostAttempts === null ? ' ' : `, or fail ${mostAttempts} times, `}
      {topic === null ? (
        <>
          are dropped. To keep them, set <code>errors.deadletterqueue.topic.name</code> for the group.
        </>
      ) : (
        <>
          go to <a href={href(['topics', topic])}>{topic}</a>
          {letters === null ? ', which does not exist.' : `: ${counted(letters, 'dead letter')}.`}
        </>
      )}
    </p>
  )
}
