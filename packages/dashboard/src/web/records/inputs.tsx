export function Checkbox(props: {
  label: string
  checked: boolean
  disabled?: boolean
  onChange(checked: boolean): void
}) {
  const { label, checked, disabled = false, onChange } = props
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={checked}
        disabled={disabled}
        onChange={event => onChange(event.currentTarget.checked)}
      />
      {label}
    </label>
  )
}

/** `label` is for a list outside of a `Field`. */
export function Select(props: {
  label?: string
  value: string
  options: readonly (readonly [value: string, text: string])[]
  onChange(value: string): void
}) {
  const { label, value, options, onChange } = props
  return (
    <select aria-label={label} value={value} onChange={event => onChange(event.currentTarget.value)}>
      {options.map(([one, text]) => (
        <option key={one} value={one}>
          {text}
        </option>
      ))}
    </select>
  )
}
