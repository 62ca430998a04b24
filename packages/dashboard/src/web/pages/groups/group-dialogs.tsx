import { useState } from 'preact/hooks'
import type { GroupDetails, OffsetMove, OffsetReset } from '../../../api/groups.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { Dialog, firstOf, Note } from '../../components/dialog.tsx'
import { InputField, SelectField } from '../../components/inputs.tsx'
import { OffsetsNote } from '../../components/offsets-note.tsx'
import { Table } from '../../components/table.tsx'
import { count, counted } from '../../format.ts'
import { go } from '../../location.ts'
import { instantOf } from '../../records/time-zones.ts'
import { zone } from '../../records/view.ts'

const targets = [
  ['earliest', 'Earliest'],
  ['latest', 'Latest'],
  ['time', 'A time'],
  ['offset', 'An offset'],
  ['shift', 'Shift by (negative: back)'],
] as const

/** Resets the offsets of a group in a topic. The preview comes from the server. */
export function ResetOffsets({ group }: { group: GroupDetails }) {
  const { id, members } = group
  const topics = [...new Set(group.partitions.map(({ topic }) => topic))]
  const [topic, setTopic] = useState(topics[0] ?? '')
  const [partition, setPartition] = useState('')
  const [to, setTo] = useState<OffsetReset['to']>('earliest')
  const [typed, setTyped] = useState('')
  const numbers = group.partitions.flatMap(position =>
    position.topic === topic ? String(position.partition) : [],
  )
  const needsNumber = to !== 'earliest' && to !== 'latest'
  const at = needsNumber ? numberIn(typed, to) : 0
  const move = (isPreview: boolean) =>
    ask(
      api.groups[':id'].offsets.$post({
        param: { id },
        json: {
          topic,
          ...(partition !== '' && { partition: Number(partition) }),
          to,
          at: at ?? 0,
          isPreview,
        },
      }),
    )
  const preview = useAnswer(`${topic} ${partition} ${to} ${at}`, async () =>
    topic === '' || at === null ? [] : move(true),
  )
  const [moves, problem] = [preview.value ?? [], preview.error ?? '']
  if (members.length > 0)
    return (
      <Note title={`Reset the offsets of ${id}`}>
        <p>
          The group has {counted(members.length, 'member')}. Stop them first: Kafka resets only the offsets of
          an empty group.
          {group.isQueue ? ' To get past a job that keeps failing, move or drop that job instead.' : ''}
        </p>
      </Note>
    )
  return (
    <Dialog
      title={`Reset the offsets of ${id}`}
      action="Reset offsets"
      obstacle={firstOf(
        topic === '' && 'The group has no offsets to reset.',
        at === null && (to === 'time' ? 'Choose a time.' : 'Enter a number.'),
        moves.length === 0 && 'The preview must succeed first.',
      )}
      run={async () => {
        await move(false)
        return `Reset the offsets of ${id}`
      }}
    >
      <SelectField
        label="Topic"
        value={topic}
        options={topics.map(name => [name, name])}
        onChange={name => {
          setTopic(name)
          setPartition('')
        }}
      />
      <SelectField
        label="Partition"
        value={partition}
        options={[['', 'All partitions'], ...numbers.map(partitionId => [partitionId, partitionId] as const)]}
        onChange={setPartition}
      />
      <SelectField
        label="Reset to"
        value={to}
        options={targets}
        onChange={target => {
          setTo(target)
          setTyped('')
        }}
      />
      {!needsNumber ? null : (
        <InputField
          label={to === 'time' ? `Time, in ${zone()}` : 'Number'}
          step={1}
          type={to === 'time' ? 'datetime-local' : 'number'}
          value={typed}
          onInput={setTyped}
        />
      )}
      {problem !== '' ? <p class="problem">{problem}</p> : null}
      {moves.length === 0 ? null : <Preview moves={moves} />}
    </Dialog>
  )
}

/** null while the input is not valid: an empty time must not mean 1970, which selects the first record. */
function numberIn(typed: string, to: OffsetReset['to']): number | null {
  if (to === 'time') return instantOf(typed, zone())
  const value = typed.trim() === '' ? Number.NaN : Number(typed)
  return Number.isFinite(value) ? Math.trunc(value) : null
}

function jobsInWords(moves: readonly OffsetMove[]): string {
  const bound = moves.every(({ jobs }) => jobs!.isExact) ? '' : 'up to '
  const sum = (field: 'dropped' | 'repeated') => moves.reduce((total, { jobs }) => total + jobs![field], 0)
  const reason = bound === '' ? '' : ' The brokers do not tell which jobs are finished.'
  return `This drops ${bound}${counted(sum('dropped'), 'unfinished job')}, and repeats ${bound}${counted(sum('repeated'), 'finished job')}.${reason}`
}

function recordsInWords(moves: readonly OffsetMove[]): string {
  const sum = (pick: (by: number) => number) =>
    moves.reduce((total, { from, to }) => total + Math.max(0, pick(to - (from ?? to))), 0)
  const again = sum(by => -by)
  const skipped = sum(by => by)
  const uncommitted = moves.filter(({ from }) => from === null)
  const passed = uncommitted.reduce((total, { to, start = to }) => total + to - start, 0)
  const effects = [
    again > 0 ? `${counted(again, 'record')} will be consumed again` : '',
    skipped > 0 ? `${counted(skipped, 'record')} will be skipped` : '',
    uncommitted.length === 0
      ? ''
      : `${counted(uncommitted.length, 'partition')} without a committed offset will get one${passed === 0 ? '' : `, which skips up to ${counted(passed, 'record')}`}`,
  ].filter(text => text !== '')
  return effects.length === 0 ? 'Nothing changes: the group is there already.' : `${effects.join(', ')}.`
}

function Preview({ moves }: { moves: readonly OffsetMove[] }) {
  const isQueue = moves.some(({ jobs }) => jobs !== undefined)
  return (
    <>
      <p>{isQueue ? jobsInWords(moves) : recordsInWords(moves)}</p>
      {isQueue ? null : <OffsetsNote subject="Records are" />}
      <div class="preview">
        <Table
          isPlain
          rows={moves}
          keyOf={row => row.partition}
          columns={[
            ['Partition', row => row.partition],
            ['From', row => count(row.from), 'number'],
            ['To', row => count(row.to), 'number'],
            isQueue && ['Dropped', row => count(row.jobs!.dropped), 'number'],
            isQueue && ['Repeated', row => count(row.jobs!.repeated), 'number'],
          ]}
        />
      </div>
    </>
  )
}

export function DeleteGroup({ group: { id, members } }: { group: GroupDetails }) {
  return (
    <Dialog
      title={`Delete ${id}?`}
      action="Delete group"
      isDangerous
      obstacle={
        members.length > 0 ? `The group has ${counted(members.length, 'member')}. Stop them first.` : null
      }
      run={async () => {
        await ask(api.groups[':id'].$delete({ param: { id } }))
        go('/groups')
        return `${id} is deleted`
      }}
    >
      <p>
        Its committed offsets are deleted. A consumer with this group ID then starts as auto.offset.reset
        says.
      </p>
    </Dialog>
  )
}

export function DeleteOffsets({ id, topic }: { id: string; topic: string }) {
  return (
    <Dialog
      title={`Delete the offsets of ${id} in ${topic}?`}
      action="Delete offsets"
      isDangerous
      run={async () => {
        await ask(api.groups[':id'].offsets[':topic'].$delete({ param: { id, topic } }))
        return `${id} has no offsets in ${topic} any more`
      }}
    >
      <p>The group keeps running. If it subscribes to {topic} again, it starts as auto.offset.reset says.</p>
    </Dialog>
  )
}
