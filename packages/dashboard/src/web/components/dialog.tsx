import { signal } from '@preact/signals'
import type { ComponentChildren, ComponentProps, VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { cancellable, changed, failureOf } from '../client.ts'
import { cluster, isProduction, may } from '../live.ts'
import { Problem } from './page.tsx'

const open = signal<VNode | null>(null)
/** Confirms the last action for some seconds. */
const notice = signal<string | null>(null)
const noticeMs = 5_000

export function openDialog(content: VNode): void {
  open.value = content
}

export function closeDialog(): void {
  open.value = null
}

export function say(text: string): void {
  notice.value = text
  setTimeout(() => {
    if (notice.value === text) notice.value = null
  }, noticeMs)
}

/** Shows the open dialog and the notice. The page contains it once. */
export function Dialogs() {
  return (
    <>
      {open.value}
      <output class="notice" hidden={notice.value === null}>
        {notice.value}
      </output>
    </>
  )
}

/** A button that opens a dialog. The button is hidden from users who lack the role given in `needs`. */
export function DialogButton(
  props: ComponentProps<'button'> & { text: string; dialog: VNode; needs?: 'write' | 'administer' },
) {
  const { text, dialog, needs, ...attributes } = props
  if (needs !== undefined && !may(needs)) return null
  return (
    <button type="button" aria-haspopup="dialog" {...attributes} onClick={() => openDialog(dialog)}>
      {text}
    </button>
  )
}

/** A dialog that only informs. */
export function Note({ title, children }: { title: string; children: ComponentChildren }) {
  return (
    <Frame title={title}>
      {children}
      <footer>
        <button type="button" onClick={closeDialog}>
          Close
        </button>
      </footer>
    </Frame>
  )
}

/**
 * Asks for confirmation of an action. `children` explain the action or contain its input fields. `run`
 * performs the action; if it fails, the dialog shows the error. Closing the dialog aborts it. If `word` is given,
 * the user must type that word to confirm.
 */
export function Dialog(props: {
  title: string
  action: string
  run: (signal: AbortSignal) => Promise<string>
  isDangerous?: boolean
  word?: string
  /** Disables the action, and tells the user why. */
  obstacle?: string | null
  children: ComponentChildren
}) {
  const { title, action, run, isDangerous = false, word, children } = props
  const [typed, setTyped] = useState('')
  const [problem, setProblem] = useState<string | null>(null)
  const [isRunning, setRunning] = useState(false)
  const [closing] = useState(() => new AbortController())
  useLayoutEffect(() => () => closing.abort(), [])
  const isUnconfirmed = word !== undefined && typed !== word
  const obstacle = props.obstacle ?? (isUnconfirmed ? 'Type the name exactly as it is shown.' : null)
  const submit = async (event: Event) => {
    event.preventDefault()
    setRunning(true)
    setProblem(null)
    try {
      say(await cancellable(closing.signal, () => run(closing.signal)))
      changed()
      closeDialog()
    } catch (error) {
      if (closing.signal.aborted) {
        say('Cancelled. The request may already have reached the server, so check the outcome.')
        return changed()
      }
      setProblem(failureOf(error as Error))
      setRunning(false)
    }
  }
  return (
    <Frame title={title}>
      <form onSubmit={submit}>
        {isDangerous && isProduction.value ? (
          <p class="problem">{cluster.value} is a production cluster.</p>
        ) : null}
        {children}
        {word === undefined ? null : (
          <Field label={`To confirm, type ${word}`}>
            <input value={typed} onInput={event => setTyped(event.currentTarget.value)} autocomplete="off" />
          </Field>
        )}
        <Problem text={problem} />
        <footer>
          <p id="dialog-obstacle" aria-live="polite">
            {obstacle}
          </p>
          <button type="button" onClick={closeDialog}>
            Cancel
          </button>
          <button
            type="submit"
            class={isDangerous ? 'danger' : 'primary'}
            disabled={isRunning || obstacle !== null}
            aria-describedby={obstacle === null ? undefined : 'dialog-obstacle'}
          >
            {action}
          </button>
        </footer>
      </form>
    </Frame>
  )
}

/** Returns the first of the reasons that applies, as the `obstacle` of a dialog. */
export function firstOf(...reasons: (string | false | null)[]): string | null {
  return reasons.find((reason): reason is string => typeof reason === 'string') ?? null
}

export const unchanged = 'Nothing is changed yet.'

/** Keeps the keyboard within the dialog until it is closed. */
export function Frame({ title, children }: { title: string; children: ComponentChildren }) {
  const dialog = useRef<HTMLDialogElement>(null)
  // Open the dialog synchronously, because the next keystroke may already be meant for its first field.
  useLayoutEffect(() => dialog.current?.showModal(), [])
  return (
    <dialog ref={dialog} onClose={closeDialog} aria-labelledby="dialog-title">
      <h2 id="dialog-title">{title}</h2>
      {children}
    </dialog>
  )
}

export function Field(props: { label: string; hint?: string | undefined; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the control is among the children.
    <label class="field">
      <span>{props.label}</span>
      {props.children}
      {props.hint === undefined ? null : <small class="soft">{props.hint}</small>}
    </label>
  )
}
