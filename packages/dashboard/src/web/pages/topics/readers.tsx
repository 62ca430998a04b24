import { api, ask, useAnswer } from '../../client.ts'
import { Empty, Problem, RequestState, Scroll } from '../../components/page.tsx'
import { GroupRow } from '../groups/group-row.tsx'

/** The consumer groups that read a topic, the one with the highest lag first. */
export function Readers({ topic }: { topic: string }) {
  const { value: readers, error } = useAnswer(
    `readers of ${topic}`,
    () => ask(api.topics[':name'].groups.$get({ param: { name: topic } })),
    5_000,
  )
  const { value: groups } = useAnswer(
    'reachable groups',
    () => ask(api.lag.$get({ query: { search: '', internal: 'false', from: '0', count: '1' } })),
    5_000,
  )
  const problem = groups?.problem ?? null
  if (readers === null) return <RequestState value={null} error={error} />
  if (readers.length === 0)
    return problem === null ? (
      <Empty text="No consumer group reads this topic." />
    ) : (
      <Problem text={problem} />
    )
  return (
    <>
      <Problem text={error ?? problem} />
      <Scroll label="Consumer groups">
        <table>
          <thead>
            <tr>
              <th>Group</th>
              <th>Status</th>
              <th class="number">Lag in this topic</th>
              <th class="number">Members</th>
            </tr>
          </thead>
          <tbody>
            {readers.map(({ id, look, lag, isPartial }) => (
              <GroupRow key={id} id={id} look={look} lag={lag} isPartial={isPartial} />
            ))}
          </tbody>
        </table>
      </Scroll>
    </>
  )
}
