import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { api, ask, useAnswer } from '../client.ts'
import { DialogButton, Note } from '../components/dialog.tsx'
import { InputField, ParamCheckbox, Select, SelectField, TextField } from '../components/inputs.tsx'
import { SearchBox } from '../components/search-box.tsx'
import { param, setParams } from '../location.ts'
import { SavedFilters } from './saved-filters.tsx'
import { instantOf, localZone, wallTime } from './time-zones.ts'
import { isLive, optionNames, order, selection, start, zone } from './view.ts'

const orders = [
  ['newest', 'Newest first'],
  ['oldest', 'Oldest first'],
  ['offset', 'From offset'],
  ['live', 'Live tail'],
] as const

/** The inputs that choose records. `children` end their first row. */
export function Filters(props: {
  topic: string
  partitions: number
  isMasked: boolean
  children: ComponentChildren
}) {
  const { topic, partitions, isMasked, children } = props
  const where = selection()
  const active = optionNames.filter(name => name in where).length
  const [isOpen, setOpen] = useState(active > 0)
  useEffect(() => setOpen(isOpen || active > 0), [active])
  const numbers = Array.from(
    { length: partitions },
    (_, index) => [`${index}`, `Partition ${index}`] as const,
  )
  return (
    <>
      <div class="tools record-tools">
        <Select
          label="Order"
          value={order()}
          options={orders}
          onChange={from => setParams({ from, at: '', start: start(), sort: '', descending: '' })}
        />
        {order() === 'offset' ? (
          <input
            type="number"
            min={0}
            aria-label="Offset"
            value={param('at')}
            onInput={event => setParams({ at: event.currentTarget.value })}
          />
        ) : null}
        {partitions > 1 ? (
          <Select
            label="Partition"
            value={param('partition')}
            options={[['', 'All partitions'], ...numbers]}
            onChange={partition => setParams({ partition })}
          />
        ) : null}
        <SearchBox label="Search words, or filter: amount > 290" />
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          More filters{active === 0 ? '' : ` (${active})`}
        </button>
        {children}
      </div>
      {isOpen ? <MoreFilters topic={topic} isMasked={isMasked} /> : null}
    </>
  )
}

function MoreFilters({ topic, isMasked }: { topic: string; isMasked: boolean }) {
  const { value: formats } = useAnswer(`formats of ${topic}`, () =>
    ask(api.topics[':name'].formats.$get({ param: { name: topic } })),
  )
  const [zones] = useState(() => [
    ...new Set([localZone, 'UTC', zone(), ...Intl.supportedValuesOf('timeZone')]),
  ])
  const format = (label: string, part: 'key' | 'value') => (
    <SelectField
      label={label}
      value={param(`${part}Format`)}
      options={[
        ['', formats?.[part] == null ? 'Automatic' : `Configured: ${formats[part]}`],
        ...(formats?.names ?? []).map(name => [name, name] as const),
      ]}
      onChange={name => setParams({ [`${part}Format`]: name })}
    />
  )
  const setStart = (ms: string) => setParams({ start: ms, from: order() === 'newest' ? '' : order() })
  return (
    <section class="record-filters" aria-label="More filters">
      {isLive() ? null : <TimeInput label="Start time" ms={start()} onChange={setStart} />}
      {isLive() ? null : (
        <TimeInput label="End time" ms={param('end')} onChange={end => setParams({ end })} />
      )}
      <SelectField
        label="Time zone"
        value={zone()}
        options={zones.map(name => [name, name])}
        onChange={name => {
          localStorage.setItem('time zone', name)
          setParams({ zone: name })
        }}
      />
      <TextField label="Exact ID" value={param('id')} onInput={text => setParams({ id: text })} />
      <TextField
        label="More topics"
        placeholder="payments, shop-*"
        value={param('also')}
        onInput={text => setParams({ also: text })}
      />
      {isMasked ? null : format('Key format', 'key')}
      {isMasked ? null : format('Value format', 'value')}
      <div class="actions">
        {isLive() ? null : <ParamCheckbox name="latest" label="Latest value per key" />}
        <ParamCheckbox name="committed" label="Committed only" />
        <DialogButton text="Saved filters …" dialog={<SavedFilters topic={topic} />} />
        <DialogButton text="Filter syntax" dialog={<Syntax />} />
      </div>
    </section>
  )
}

/** Keeps what the user types while it is not a complete time yet. */
function TimeInput({ label, ms, onChange }: { label: string; ms: string; onChange(ms: string): void }) {
  const [typed, setTyped] = useState('')
  const msOf = (text: string) => String(instantOf(text, zone()) ?? '')
  const stored = ms === '' ? '' : wallTime(Number(ms), zone()).replace(' ', 'T')
  return (
    <InputField
      label={label}
      type="datetime-local"
      step={1}
      value={msOf(typed) === ms ? typed : stored}
      onInput={value => {
        setTyped(value)
        onChange(msOf(value))
      }}
    />
  )
}

const examples = [
  ['ada "new york"', 'all these words, anywhere'],
  ['customer.id=7', 'a field with this text'],
  ['amount > 290 && status != "paid"', 'fields of the value'],
  ['key.startsWith("eu-")', 'the key'],
  ['headers["trace-id"] == "a7"', 'a header'],
  ['!has(value.email)', 'a missing field'],
  ['items.exists(i, i.sku == "x")', 'an item of a list'],
  ['note.matches("(?i)^urgent")', 'a regular expression'],
  ['size > 10000 || value == null', 'large records, tombstones'],
  ['transaction == "aborted"', 'or "open", "committed"'],
] as const

function Syntax() {
  return (
    <Note title="Filter syntax">
      <p>A search with an operator is an expression in CEL, the Common Expression Language.</p>
      <dl class="record-syntax">
        {examples.map(([example, meaning]) => (
          <div key={example}>
            <dt>
              <code>{example}</code>
            </dt>
            <dd class="soft">{meaning}</dd>
          </div>
        ))}
      </dl>
    </Note>
  )
}
