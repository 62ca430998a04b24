// Connects the handlers of a task's steps.
import { type Handler, outdated } from './step.ts'

export function onlyLatest(handler: Handler): Handler {
  return (key, value, old) => {
    if (old !== outdated) handler(key, value, old)
  }
}

export function toAll(targets: readonly Handler[]): Handler {
  const [first, second] = targets
  if (first === undefined) return () => {}
  if (second === undefined) return first
  return (key, value, old) => {
    for (const target of targets) target(key, value, old)
  }
}
