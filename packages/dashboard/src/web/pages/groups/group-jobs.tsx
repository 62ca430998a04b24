import { groupHeader } from '../../../api/dead-letters.ts'
import type { GivenUpJobs, GroupDetails } from '../../../api/groups.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { Table } from '../../components/table.tsx'
import { count, counted } from '../../format.ts'
import { sumOf } from '../../group-reasons.ts'
import { type Attempt, attemptsOf } from '../../job-attempts.ts'
import { href } from '../../location.ts'
import { FailingJobs } from './failing-jobs.tsx'

const searchEveryMs = 10_000

/**
 * Shows a share group's records by delivery attempt, and the dead letter topic for records that keep failing.
 */
export function Jobs({ group }: { group: GroupDetails }) {
  const { id, givenUp, queue } = group
  const { value: found } = useAnswer(
    `dead letters ${id}`,
    () => ask(api.groups[':id']['dead-letters'].$get({ param: { id } })),
    searchEveryMs,
  )
  const topics = found?.topics ?? []
  // While a leader does not respond, the monitor still has the counts of the other brokers.
  const attempts = queue?.attempts ?? group.look?.attempts
  const rows = attempts ? attemptsOf(attempts, sumOf(group.partitions)) : null
  const deliveryOf = ({ attempt }: Attempt) => (
    <>
      {attempt}
      {attempt === givenUp?.mostAttempts ? <span class="soft"> the last</span> : null}
    </>
  )
  return (
    <>
      {queue === undefined ? null : (
        <FailingJobs group={group} queue={queue} deadLetterTopic={givenUp?.topic ?? topics[0] ?? null} />
      )}
      <DeadLetterLinks id={id} topics={topics} />
      <h2>Jobs</h2>
      {rows === null ? null : (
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

/** Says what the brokers do with a job that is given up. They do not know what the workers do before. */
function GivenUp({ mostAttempts, topic, letters }: GivenUpJobs) {
  const jobs = `jobs that are rejected${mostAttempts === null ? '' : `, or fail ${mostAttempts} times`}`
  if (topic === null)
    return (
      <p>
        The brokers write no dead letters for {jobs}, because the group has no{' '}
        <code>errors.deadletterqueue.topic.name</code>. Workers can write their own, as with the option{' '}
        <code>deadLetters</code>.
      </p>
    )
  return (
    <p>
      The brokers move {jobs}
      {mostAttempts === null ? '' : ','} to <a href={href(['topics', topic])}>{topic}</a>
      {letters === null ? ', which does not exist.' : `: ${counted(letters, 'dead letter')}.`}
    </p>
  )
}

function DeadLetterLinks({ id, topics }: { id: string; topics: readonly string[] }) {
  if (topics.length === 0) return null
  const search = `headers[${JSON.stringify(groupHeader)}] == ${JSON.stringify(id)}`
  return (
    <p>
      Dead letters of this group are in{' '}
      {topics.map((topic, at) => (
        <span key={topic}>
          {at === 0 ? '' : ', '}
          <a href={href(['topics', topic], { search })}>{topic}</a>
        </span>
      ))}
      .
    </p>
  )
}
