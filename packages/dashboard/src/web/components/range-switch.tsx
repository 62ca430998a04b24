import { useState } from 'preact/hooks'
import { maxRangeMs, range, recent, showBetween, showRecent } from '../range.ts'
import { Dialog, firstOf, openDialog } from './dialog.tsx'
import { InputField } from './inputs.tsx'

const other = 'other'

/** Chooses the time range that charts, logs and alerts show. */
export function RangeSwitch() {
  const chosen = range.value
  const isRecent = recent.some(({ name }) => name === chosen?.key)
  return (
    <select
      class="range"
      aria-label="Time range"
      value={chosen === null ? '' : isRecent ? chosen.key : 'chosen'}
      onChange={event => {
        const { value } = event.currentTarget
        if (value !== other) return showRecent(value)
        event.currentTarget.value = chosen === null ? '' : isRecent ? chosen.key : 'chosen'
        openDialog(<ChooseRange />)
      }}
    >
      <option value="">Now</option>
      {recent.map(({ name, text }) => (
        <option key={name} value={name}>
          {text}
        </option>
      ))}
      {chosen === null || isRecent ? null : <option value="chosen">{chosen.text}</option>}
      <option value={other}>From … to …</option>
    </select>
  )
}

function ChooseRange() {
  const bounds = range.peek()?.bounds()
  const nowMs = Date.now()
  const [from, setFrom] = useState(localTime(Number(bounds?.from ?? nowMs - 3_600_000)))
  const [to, setTo] = useState(localTime(Number(bounds?.to ?? nowMs)))
  const [fromMs, toMs] = [Date.parse(from), Date.parse(to)]
  return (
    <Dialog
      title="Choose a time range"
      action="Show"
      obstacle={firstOf(
        Number.isNaN(fromMs + toMs) && 'Enter both times.',
        fromMs >= toMs && 'The end must be after the start.',
        toMs - fromMs > maxRangeMs && 'A time range can have at most 31 days.',
      )}
      run={async () => {
        showBetween(fromMs, toMs)
        return 'The pages show that time'
      }}
    >
      <InputField label="From" type="datetime-local" value={from} onInput={setFrom} />
      <InputField label="To" type="datetime-local" value={to} onInput={setTo} />
      <p class="soft">
        Logs and measurements are kept for 7 days, alerts for 30. You can also drag across a chart.
      </p>
    </Dialog>
  )
}

/** As the input for times takes it: `2026-12-24T01:00`, in the browser's time zone. */
function localTime(ts: number): string {
  return new Date(ts - new Date(ts).getTimezoneOffset() * 60_000).toISOString().slice(0, 16)
}
