import type { GroupDetails, GroupPartition } from '../../../api/groups.ts'
import type { RecordEvent, RecordView } from '../../../api/records.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { ContentLine } from '../../components/content.tsx'
import { Dialog, DialogButton, firstOf } from '../../components/dialog.tsx'
import { Problem } from '../../components/page.tsx'
import { counted } from '../../format.ts'
import { href } from '../../location.ts'
import { urlOf } from '../../records/view.ts'

const membersIntervalMs = 1_000

type Position = Pick<GroupPartition, 'topic' | 'partition'>

/** Opens the record browser at an offset. */
export function recordHref({ topic, partition }: Position, offset: number): string {
  const query = { from: 'offset', at: `${offset}`, partition: `${partition}`, open: `${partition}:${offset}` }
  return href(['topics', topic], query)
}

/**
 * Fetches the first record at or after the committed offset. There may be no record at the committed offset
 * itself, because of a transaction marker or compaction.
 */
export async function nextRecordIn({
  topic,
  partition,
  committed,
}: Position & Pick<GroupPartition, 'committed'>): Promise<RecordView | null> {
  const query = { from: 'offset', at: `${committed}`, partition: `${partition}`, limit: '1' }
  const response = await fetch(urlOf(topic, 'messages', query))
  if (!response.ok) return ask(Promise.resolve(response))
  for (const line of (await response.text()).trim().split('\n')) {
    const event: RecordEvent = JSON.parse(line)
    if ('error' in event) throw new Error(event.error)
    if ('messages' in event) return event.messages[0]!
  }
  return null
}

/** The first record of a partition that a group has not committed. */
export function NextRecord({ group, position }: { group: GroupDetails; position: GroupPartition }) {
  const { topic, partition, committed } = position
  const { value: record, error } = useAnswer(`${topic} ${partition} ${committed}`, () =>
    nextRecordIn(position),
  )
  if (record === null) return <Problem text={error} />
  return (
    <div class="next-record">
      <p>
        Next record in {topic}-{partition}: offset {record.offset}
        {record.transaction === 'aborted' || record.transaction === 'open'
          ? `, whose transaction is ${record.transaction}`
          : ''}
      </p>
      <Excerpt record={record} />
      <div class="below">
        <a href={recordHref(position, record.offset)}>Open the record</a>
        <DialogButton
          needs="write"
          text="Skip this record …"
          dialog={<SkipRecord group={group} position={position} />}
        />
      </div>
    </div>
  )
}

export function Excerpt({ record: { key, value } }: { record: RecordView }) {
  return (
    <p class="mono">
      <ContentLine content={key} /> <span class="soft">→</span> <ContentLine content={value} />
    </p>
  )
}

/**
 * A dialog that skips a group's next record. It is enabled only once the group's members have stopped,
 * because Kafka accepts an offset commit from a non-member only while the group is empty.
 */
export function SkipRecord({ group, position }: { group: GroupDetails; position: GroupPartition }) {
  const { id } = group
  const { topic, partition } = position
  const { value: current } = useAnswer(
    id,
    () => ask(api.groups[':id'].$get({ param: { id } })),
    membersIntervalMs,
  )
  const { value: next, error } = useAnswer('next record', async () => ({
    record: await nextRecordIn(position),
  }))
  const { members } = current ?? group
  const record = next?.record ?? null
  return (
    <Dialog
      title={`Skip a record of ${topic}-${partition}`}
      action="Skip record"
      obstacle={firstOf(
        members.length > 0 && 'Kafka moves only the offsets of an empty group.',
        record === null && 'No record to skip has been found.',
      )}
      run={async () => {
        const { offset } = record!
        await ask(api.groups[':id'].skip.$post({ param: { id }, json: { topic, partition, offset } }))
        return `${id} continues at offset ${offset + 1} of ${topic}-${partition}`
      }}
    >
      <Problem text={next !== null && record === null ? 'The group has consumed all records here.' : error} />
      {record === null ? null : (
        <>
          <div class="next-record">
            <p>Offset {record.offset}</p>
            <Excerpt record={record} />
          </div>
          <p>
            {id} will continue at offset {record.offset + 1}. The record stays in the topic, and the other
            partitions keep their offsets.
          </p>
        </>
      )}
      {members.length === 0 ? null : (
        <p class="problem" role="status">
          Stop the group's {counted(members.length, 'member')} first. This dialog notices when the group is
          empty.
        </p>
      )}
    </Dialog>
  )
}
