import { useState } from 'preact/hooks'
import type { GroupDetails, JobView, QueueView } from '../../../api/groups.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { Dialog, DialogButton } from '../../components/dialog.tsx'
import { SelectField, TextField } from '../../components/inputs.tsx'
import { LongName } from '../../components/long-name.tsx'
import { Table } from '../../components/table.tsx'
import { count, counted, partitionName } from '../../format.ts'
import { may } from '../../live.ts'
import { Excerpt, nextRecordIn, recordHref } from './next-record.tsx'

const states = { held: 'with a worker', available: 'waiting', archiving: 'bound for the dead letters' }

/** Lists the jobs that keep failing, or else the oldest ones that workers hold, each with the way past it. */
export function FailingJobs(props: {
  group: GroupDetails
  queue: QueueView
  deadLetterTopic: string | null
}) {
  const { group, queue, deadLetterTopic } = props
  const { failing, failingCount, unknown } = queue
  const hanging = group.look?.verdict === 'stuck' || group.look?.stalledMs ? queue.oldest : []
  const rows = failing.length > 0 ? failing : hanging.filter(({ deliveries }) => deliveries > 0)
  const title = failing.length > 0 || rows.length === 0 ? 'Jobs that keep failing' : 'Oldest unfinished jobs'
  const nameOf = (job: JobView) => `job ${job.offset} of ${partitionName(job)}`
  const action = (job: JobView) =>
    job.state === 'archiving' ? null : (
      <DialogButton
        text="Move or drop …"
        class="quiet"
        aria-label={`Move or drop ${nameOf(job)}`}
        dialog={<SkipJob id={group.id} job={job} suggested={deadLetterTopic ?? `dlq.${job.topic}`} />}
      />
    )
  return (
    <>
      <h2>{title}</h2>
      {unknown === null ? null : <p class="soft">{unknown}.</p>}
      {rows.length === 0 && unknown === null ? <p class="soft">None.</p> : null}
      {rows.length === 0 ? null : (
        <Table
          label={title}
          rows={rows}
          keyOf={nameOf}
          columns={[
            [
              'Job',
              job => (
                <a href={recordHref(job, job.offset)}>
                  <LongName name={`${partitionName(job)}@${job.offset}`} />
                </a>
              ),
            ],
            ['Deliveries', job => count(job.deliveries), 'number'],
            ['State', job => states[job.state], 'wide'],
            may('write') && ['Action', action, 'number'],
          ]}
        />
      )}
      {failingCount <= failing.length ? null : (
        <p class="soft">
          {counted(failingCount, 'job')} have failed, of which these have the most deliveries. So many
          failures usually have one cause, in the workers or in a service that they need.
        </p>
      )}
    </>
  )
}

const choices = [
  ['move', 'Move it to a dead-letter topic'],
  ['drop', 'Drop it'],
] as const

function SkipJob({ id, job, suggested }: { id: string; job: JobView; suggested: string }) {
  const { topic, partition, offset } = job
  const [choice, setChoice] = useState<'move' | 'drop'>('move')
  const [typed, setTyped] = useState(suggested)
  const { value: record } = useAnswer('job', () => nextRecordIn({ topic, partition, committed: offset }))
  const deadLetterTopic = choice === 'move' ? typed.trim() : null
  const name = `job ${offset} of ${partitionName(job)}`
  return (
    <Dialog
      title={`Get past ${name}`}
      action={choice === 'move' ? 'Move job' : 'Drop job'}
      isDangerous={choice === 'drop'}
      obstacle={deadLetterTopic === '' ? 'Enter the dead-letter topic.' : null}
      run={async () => {
        const json = { topic, partition, offset, deadLetterTopic }
        await ask(api.groups[':id']['skip-job'].$post({ param: { id }, json }))
        return deadLetterTopic === null ? `Dropped ${name}` : `Moved ${name} to ${deadLetterTopic}`
      }}
    >
      {record?.offset !== offset ? null : (
        <div class="next-record">
          <Excerpt record={record} />
        </div>
      )}
      <SelectField label="What to do" value={choice} options={choices} onChange={setChoice} />
      {choice === 'drop' ? null : (
        <TextField
          label="Dead-letter topic"
          hint={`An existing topic, or dlq.${topic}, which is created if necessary`}
          value={typed}
          onInput={setTyped}
        />
      )}
      <p>
        {id} will not get this job again{choice === 'move' ? ', unless you replay its dead letter' : ''}. The
        workers can keep running, and no other job is affected.
      </p>
    </Dialog>
  )
}
