import type { ComponentProps } from 'preact'
import { applyEdit, withLineFeeds } from '../line-endings.ts'
import { param, setParams } from '../location.ts'
import { Field } from './dialog.tsx'

export function Checkbox(props: {
  label: string
  checked: boolean
  title?: string
  onChange(checked: boolean): void
}) {
  const { label, checked, title, onChange } = props
  return (
    <label class="check" title={title}>
      <input type="checkbox" checked={checked} onChange={event => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  )
}

/** A checkbox bound to the URL parameter `name`, which is `true` when checked and absent otherwise. */
export function ParamCheckbox({ name, ...rest }: { name: string; label: string; title?: string }) {
  const onChange = (isChecked: boolean) => setParams({ [name]: isChecked ? 'true' : '' })
  return <Checkbox {...rest} checked={param(name) === 'true'} onChange={onChange} />
}

interface Choice<Value extends string> {
  value: Value
  options: readonly (readonly [value: string, text: string])[]
  onChange(value: NoInfer<Value>): void
}

/** A drop-down list. `label` is its name for screen readers. */
export function Select<Value extends string>(props: Choice<Value> & { label?: string }) {
  const { label, value, options, onChange } = props
  return (
    <select aria-label={label} value={value} onChange={event => onChange(event.currentTarget.value as Value)}>
      {options.map(([optionValue, text]) => (
        <option key={optionValue} value={optionValue}>
          {text}
        </option>
      ))}
    </select>
  )
}

/** A drop-down list that stores its value in the URL parameter `name`. */
export function ParamSelect(props: Omit<Choice<string>, 'onChange'> & { name: string; label: string }) {
  return <Select {...props} onChange={value => setParams({ [props.name]: value })} />
}

type Labelled = { label: string; hint?: string }

export function SelectField<Value extends string>({ label, hint, ...choice }: Labelled & Choice<Value>) {
  return (
    <Field label={label} hint={hint}>
      <Select {...choice} />
    </Field>
  )
}

type FieldProps<Tag extends 'input' | 'textarea'> = Labelled &
  Omit<ComponentProps<Tag>, 'onInput'> & { list?: string; onInput(text: string): void }

export function InputField({ label, hint, onInput, ...attributes }: FieldProps<'input'>) {
  return (
    <Field label={label} hint={hint}>
      <input
        {...(attributes as ComponentProps<'input'>)}
        onInput={event => onInput(event.currentTarget.value)}
      />
    </Field>
  )
}

export function TextField(props: FieldProps<'input'>) {
  return <InputField {...props} autocomplete="off" />
}

/** An editor that keeps the line endings of its text. */
export function CodeField(props: FieldProps<'textarea'> & { value: string }) {
  const { label, hint, value, onInput, ...attributes } = props
  return (
    <Field label={label} hint={hint}>
      <textarea
        class="mono"
        {...attributes}
        value={withLineFeeds(value)}
        onInput={event => onInput(applyEdit(value, event.currentTarget.value))}
      />
    </Field>
  )
}
