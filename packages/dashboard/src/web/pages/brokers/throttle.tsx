import { InputField } from '../../components/inputs.tsx'

export function LimitField({ typed, onInput }: { typed: string; onInput(text: string): void }) {
  return (
    <InputField
      label="Throttle in MB/s"
      hint="Per broker; leave empty for none. It is removed when the reassignment ends."
      inputMode="decimal"
      value={typed}
      onInput={onInput}
    />
  )
}

/** Says what is wrong with the typed throttle; null if it is valid. */
export function limitProblem(typed: string): string | null {
  return limitIn(typed) === undefined
    ? 'A throttle is a number of at least 0.001, with a decimal point and without a unit, such as 0.5.'
    : null
}

/** Bytes/s; null without a limit, undefined while the input is not a positive number. */
export function limitIn(typed: string): number | null | undefined {
  if (typed.trim() === '') return null
  const value = Math.round(Number(typed) * 1e6)
  return value >= 1_000 && Number.isSafeInteger(value) ? value : undefined
}
