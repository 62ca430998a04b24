import type { GivenUpJobs, GroupDetails } from '../../api/groups.ts'
import { Scroll } from '../components/page.tsx'
import { count, counted } from '../format.ts'
import { attemptsOf } from '../job-attempts.ts'
import { href } from '../location.ts'

/** The jobs of a queue: which attempt they are in, and where those go that always fail. */
export function Jobs({ group: { look, givenUp } }: { group: GroupDetails }) {
  const rows = look?.attempts ? attemptsOf(look.attempts, look.lag) : null
  return (
    <>
      <h2>Jobs</h2>
      {rows === null ? (
        <p class="soft">
          The monitor does not know which jobs are acquired: it gets no metrics from the brokers.
        </p>
      ) : (
        <Scroll label="Jobs">
          <table>
            <thead>
              <tr>
                <th>Delivery</th>
                <th class="number">Acquired</th>
                <th class="number">Available</th>
              </tr>
            </thead>
            <tbody>
              {rows.map(({ attempt, held, waiting }) => (
                <tr key={attempt}>
                  <th scope="row">
                    {attempt}
                    {attempt === givenUp?.mostAttempts ? <span class="soft"> the last</span> : null}
                  </th>
                  <td class="number">{count(held)}</td>
                  <td class="number">{count(waiting)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
      {givenUp === null ? null : <GivenUp {...givenUp} />}
    </>
  )
}

function GivenUp({ mostAttempts, topic, letters }: GivenUpJobs) {
  const often = mostAttempts === null ? 'too often' : `${mostAttempts} times`
  return (
    <p>
      Jobs that are rejected, or fail {often},{' '}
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
