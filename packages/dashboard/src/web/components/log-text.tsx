import { useState } from 'preact/hooks'

/** Apache's brokers log whole requests, which can fill a screen. */
const maxLength = 520

export function shortened(message: string): string {
  return message.length > maxLength ? `${message.slice(0, maxLength)} …` : message
}

/** A log message with the first line of its stack trace, which often has the reason. The rest is rendered on request. */
export function LogText({ message, stack = '' }: { message: string; stack?: string | undefined }) {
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
        </details>
      ) : null}
    </>
  )
}
