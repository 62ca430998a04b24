import { useState } from 'preact/hooks'

/** Longer messages are truncated, because Apache Kafka logs whole requests, which can fill a screen. */
const maxLength = 520

export function shortened(message: string): string {
  return message.length > maxLength ? `${message.slice(0, maxLength)} …` : message
}

/**
 * Shows a log message and the first line of its stack trace. The full text is rendered when the user expands
 * the entry, followed by `openNote`.
 */
export function LogText(props: { message: string; stack?: string | undefined; openNote?: string }) {
  const { message, stack = '', openNote } = props
  const [isOpen, setOpen] = useState(false)
  const [reason = ''] = stack.split('\n', 1)
  const isShortened = message.length > maxLength || reason.length > maxLength
  return (
    <>
      {shortened(message)} {shortened(reason)}
      {isShortened || stack !== reason ? (
        <details onToggle={event => setOpen(event.currentTarget.open)}>
          <summary>{isShortened ? 'Whole entry' : 'Stack trace'}</summary>
          {isOpen ? <pre>{isShortened ? `${message}\n${stack}` : stack}</pre> : null}
          {isOpen && openNote !== undefined ? <p class="soft">{openNote}</p> : null}
        </details>
      ) : null}
    </>
  )
}
