import type { Remark } from '../../../api/usage.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { Empty, PageHead, RequestState } from '../../components/page.tsx'
import { RowLink } from '../../components/table.tsx'
import { count, counted, percent } from '../../format.ts'
import { href } from '../../location.ts'

const everyMs = 15_000

const kinds = {
  skewed: {
    title: 'Skewed topics',
    advice: 'One consumer and one broker get most of the work. The usual cause is a hot key.',
  },
  unused: {
    title: 'Unused topics',
    advice:
      'No consumer group has committed offsets in them. Consumers without a group are not visible to brokers, so ask before you delete one.',
  },
} as const

function useRemarks() {
  return useAnswer('remarks', () => ask(api.remarks.$get()), everyMs)
}

/**
 * A link that shows the number of skewed and unused topics, if there are any. Request errors are ignored
 * here; the linked page reports them.
 */
export function RemarkCounts() {
  const { skewed = 0, unused = 0 } = useRemarks().value?.counts ?? {}
  const parts = [
    ...(skewed > 0 ? [counted(skewed, 'skewed topic')] : []),
    ...(unused > 0 ? [counted(unused, 'unused topic')] : []),
  ]
  return parts.length === 0 ? null : (
    <p class="remark-counts">
      <a href="/topics?view=remarks">{parts.join(', ')}</a>
    </p>
  )
}

export function AllRemarks() {
  const { value, error } = useRemarks()
  return (
    <>
      <PageHead title="Skewed and unused topics" crumbs={[{ text: 'Topics', href: '/topics' }]} />
      <RequestState value={value} error={error} />
      {value?.remarks.length === 0 ? <Empty>No topic is skewed or unused.</Empty> : null}
      {[...Map.groupBy(value?.remarks ?? [], ({ kind }) => kind)].map(([kind, remarks]) => (
        <section key={kind}>
          <h2>{kinds[kind].title}</h2>
          <p class="soft">{kinds[kind].advice}</p>
          <table class="wrapping remarks">
            <tbody>
              {remarks.map(remark => (
                <tr key={remark.topic}>
                  <th scope="row">
                    <RowLink to={['topics', remark.topic, 'partitions']}>{remark.topic}</RowLink>
                  </th>
                  <td>{findingOf(remark)}</td>
                </tr>
              ))}
            </tbody>
          </table>
          {value!.counts[kind] > remarks.length ? (
            <p class="footnote">and {count(value!.counts[kind] - remarks.length)} more</p>
          ) : null}
        </section>
      ))}
    </>
  )
}

/**
 * Shows whether a topic is skewed or unused. Request errors are ignored, because the topic page already
 * reports them.
 */
export function TopicUsage({ topic }: { topic: string }) {
  const { value } = useAnswer(
    `remarks ${topic}`,
    () => ask(api.topics[':name'].remarks.$get({ param: { name: topic } })),
    everyMs,
  )
  return value?.map(remark => (
    <p key={remark.kind} class="remark">
      <strong>{remark.kind === 'skewed' ? 'Skewed:' : 'Unused:'}</strong> {findingOf(remark)}
      {remark.kind === 'unused' ? ', and no consumer group has committed offsets in it.' : '. '}
      {remark.kind === 'skewed' ? (
        <a href={href(['topics', topic, 'partitions'], { keys: 'true' })}>Find hot keys</a>
      ) : null}
    </p>
  ))
}

function findingOf(remark: Remark): string {
  if (remark.kind === 'skewed')
    return `partition ${remark.partition} has ${percent(remark.share)} of the records, though there are ${count(remark.partitions)} partitions`
  return remark.records === 0
    ? 'it is empty'
    : `it has up to ${counted(remark.records, 'record')}, none newer than 7 days`
}
