import { useState } from 'preact/hooks'
import type { DeletedTopic, DeletedTopics } from '../../../api/topics.ts'
import { type Asked, api, ask, useAnswer } from '../../client.ts'
import { Dialog, DialogButton } from '../../components/dialog.tsx'
import { Checkbox } from '../../components/inputs.tsx'
import { Empty, Problem, RequestState } from '../../components/page.tsx'
import { Table } from '../../components/table.tsx'
import { bytes, count, counted, dateTime, span } from '../../format.ts'
import { may, nowMs } from '../../live.ts'

export function useDeletedTopics(): Asked<DeletedTopics> {
  return useAnswer('deleted topics', () => ask(api['deleted-topics'].$get()), 5_000)
}

/** Takes the place of a topic that does not exist, and offers to undelete it. */
export function MissingTopic({ name }: { name: string }) {
  const asked = useDeletedTopics()
  const topics = asked.value?.topics.filter(topic => topic.name === name) ?? []
  if (topics.length === 0)
    return (
      <Empty>
        <p>
          There is no topic {name}. It may have been deleted, or its name is misspelt.{' '}
          <a href="/topics">See all topics</a>
        </p>
      </Empty>
    )
  return (
    <>
      <p>{name} was deleted, but the brokers still keep its records.</p>
      <DeletedTopicList error={asked.error} value={{ topics, total: topics.length, problem: null }} />
    </>
  )
}

/** The deleted topics that the brokers still keep, each with a button that restores it. */
export function DeletedTopicList(asked: Asked<DeletedTopics>) {
  const [notices, setNotices] = useState<string[]>([])
  return (
    <>
      {notices.map(notice => (
        <p key={notice} class="banner" role="status">
          {notice}
        </p>
      ))}
      <DeletedTopicTable {...asked} onNotices={setNotices} />
    </>
  )
}

interface NoticeHandler {
  /** Called with notices about the side effects of restoring a topic, such as a broker drain that resumes. */
  onNotices(notices: string[]): void
}

function DeletedTopicTable({ value, error, onNotices }: Asked<DeletedTopics> & NoticeHandler) {
  if (value === null) return <RequestState value={value} error={error} />
  if (value.problem !== null) return <Empty text={`Deleted topics cannot be listed. ${value.problem}`} />
  if (value.total === 0) return <Empty text="The brokers keep no deleted topics." />
  return (
    <>
      <Problem text={error} />
      <Table
        label="Deleted topics"
        rows={value.topics}
        keyOf={row => row.topicId}
        columns={[
          ['Topic', row => row.name],
          ['Deleted', row => dateTime(row.deletedMs, nowMs.peek())],
          ['Kept for', row => span(row.expiresMs - nowMs.peek()), 'number'],
          ['Partitions', row => count(row.partitions), 'number wide'],
          ['Size', row => bytes(row.sizeBytes), 'number wide'],
          may('administer') && [
            'Action',
            row => (
              <DialogButton
                text="Undelete …"
                aria-label={`Undelete ${row.name}`}
                dialog={<Undelete {...row} onNotices={onNotices} />}
              />
            ),
            'number',
          ],
        ]}
      />
      {value.total > value.topics.length ? (
        <p class="footnote">{counted(value.total - value.topics.length, 'older topic')} not shown.</p>
      ) : null}
    </>
  )
}

function Undelete({ name, topicId, partitions, onNotices }: DeletedTopic & NoticeHandler) {
  const [isPartial, setPartial] = useState(false)
  const run = async () => {
    const { notices } = await ask(
      api['deleted-topics'][':name'].undelete.$post({ param: { name }, json: { topicId, isPartial } }),
    )
    onNotices(notices)
    return `${name} is restored`
  }
  return (
    <Dialog title={`Undelete ${name}?`} action="Undelete" run={run}>
      <p>
        The topic comes back with {counted(partitions, 'partition')}, its records, its configuration and the
        committed offsets of its consumer groups.
      </p>
      <Checkbox
        label="Allow lost partitions: those that no live broker has come back without their records"
        checked={isPartial}
        onChange={setPartial}
      />
    </Dialog>
  )
}
