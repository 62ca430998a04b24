import { useState } from 'preact/hooks'
import type { TopicDetails, TopicSetting } from '../../../api/topics.ts'
import { api, ask } from '../../client.ts'
import { Dialog, Field, firstOf, unchanged } from '../../components/dialog.tsx'
import { useLossWarning } from '../../components/loss-warning.ts'
import { count, counted } from '../../format.ts'
import { go, href } from '../../location.ts'

/** Reads `name=value` lines. */
function settingsOf(text: string): Record<string, string> {
  const lines = text.split('\n').filter(line => line.trim() !== '')
  return Object.fromEntries(
    lines.map(line => {
      const [name = '', ...value] = line.split('=')
      return [name.trim(), value.join('=').trim()]
    }),
  )
}

export function CreateTopic() {
  const [name, setName] = useState('')
  const [partitions, setPartitions] = useState(1)
  const [replicas, setReplicas] = useState('')
  const [settings, setSettings] = useState('')
  return (
    <Dialog
      title="Create a topic"
      action="Create topic"
      obstacle={firstOf(
        name === '' && 'Enter a name.',
        !(partitions >= 1) && 'A topic needs at least one partition.',
      )}
      run={async () => {
        const json = {
          name,
          partitions,
          replicas: replicas === '' ? -1 : Number(replicas),
          settings: settingsOf(settings),
        }
        await ask(api.topics.$post({ json }))
        go(href(['topics', name]))
        return `${name} is created`
      }}
    >
      <Field label="Name">
        <input
          value={name}
          onInput={event => setName(event.currentTarget.value)}
          autocomplete="off"
          required
        />
      </Field>
      <div class="side">
        <Field label="Partitions" hint="Can be raised later, never lowered">
          <input
            type="number"
            min="1"
            max="10000"
            value={partitions}
            onInput={event => setPartitions(event.currentTarget.valueAsNumber)}
          />
        </Field>
        <Field label="Replication factor" hint="Leave empty for the broker default">
          <input
            type="number"
            min="1"
            value={replicas}
            onInput={event => setReplicas(event.currentTarget.value)}
          />
        </Field>
      </div>
      <Field label="Configuration" hint="One per line, such as retention.ms=7d">
        <textarea rows={3} value={settings} onInput={event => setSettings(event.currentTarget.value)} />
      </Field>
    </Dialog>
  )
}

export function DeleteTopic({ topic }: { topic: TopicDetails }) {
  const { name, partitions } = topic
  return (
    <Dialog
      title={`Delete ${name}?`}
      action="Delete topic"
      isDangerous
      word={name}
      run={async () => {
        await ask(api.topics[':name'].$delete({ param: { name } }))
        go('/topics')
        return `${name} is deleted`
      }}
    >
      <p>
        {counted(partitions.length, 'partition')} with up to {recordsIn(topic)} will be deleted from all
        brokers. This cannot be undone, unless the brokers keep deleted topics.
      </p>
    </Dialog>
  )
}

export function EmptyTopic({ topic }: { topic: TopicDetails }) {
  const { name } = topic
  return (
    <Dialog
      title={`Delete all records of ${name}?`}
      action="Delete records"
      isDangerous
      run={async () => {
        await ask(api.topics[':name'].records.$delete({ param: { name } }))
        return `${name} is empty`
      }}
    >
      <p>
        Up to {recordsIn(topic)} will be deleted. The topic and its configuration stay, and offsets continue
        from where they are. This cannot be undone.
      </p>
    </Dialog>
  )
}

function recordsIn({ partitions }: TopicDetails): string {
  const known = partitions.filter(({ start, end }) => start !== null && end !== null)
  const records = counted(
    known.reduce((sum, { start, end }) => sum + end! - start!, 0),
    'record',
  )
  return known.length === partitions.length ? records : `${records}, and all those in unavailable partitions,`
}

export function AddPartitions({ topic }: { topic: TopicDetails }) {
  const now = topic.partitions.length
  const [partitions, setPartitions] = useState(now + 1)
  return (
    <Dialog
      title={`Add partitions to ${topic.name}`}
      action="Add partitions"
      obstacle={partitions > now ? null : `Enter a number above ${count(now)}.`}
      run={async () => {
        await ask(api.topics[':name'].$patch({ param: { name: topic.name }, json: { partitions } }))
        return `${topic.name} has ${partitions} partitions`
      }}
    >
      <Field label="Partitions">
        <input
          type="number"
          min={now + 1}
          max="10000"
          value={partitions}
          onInput={event => setPartitions(event.currentTarget.valueAsNumber)}
        />
      </Field>
      <p>
        It has {count(now)} now. Records with a key may go to another partition than before, so their order is
        no longer kept across the change. Partitions cannot be removed.
      </p>
    </Dialog>
  )
}

export function ChangeSetting({ topic, setting }: { topic: string; setting: TopicSetting }) {
  const { name, about, isOwn } = setting
  const [value, setValue] = useState(setting.value ?? '')
  const warning = useLossWarning(value)
  const change = (to: string | null) =>
    warning.save(isConfirmed =>
      ask(
        api.topics[':name'].$patch({
          param: { name: topic },
          json: { settings: { [name]: to }, isConfirmed },
        }),
      ),
    )
  return (
    <Dialog
      title={name}
      {...warning.dialog}
      obstacle={value === (setting.value ?? '') ? unchanged : null}
      run={async () => {
        await change(value === '' ? null : value)
        return value === '' ? `${name} is back to the broker default` : `${name} is ${value}`
      }}
    >
      {about === '' ? null : <p class="soft">{about}</p>}
      <Field
        label="Value"
        hint={
          isOwn
            ? 'Leave empty for the broker default'
            : 'This is the broker default; a value here overrides it for this topic'
        }
      >
        <input value={value} onInput={event => setValue(event.currentTarget.value)} autocomplete="off" />
      </Field>
      {name.endsWith('.ms') ? <p>Enter milliseconds, or a duration such as 30min, 12h or 7d.</p> : null}
      {name.endsWith('.bytes') ? <p>Enter bytes, or a size such as 500MB or 1GiB.</p> : null}
    </Dialog>
  )
}
