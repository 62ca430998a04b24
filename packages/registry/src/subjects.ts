/** Name of the context for subjects that specify none. */
export const defaultContext = '.'

/** A subject in its context. `:.staging:orders` is the subject `orders` in the context `.staging`. */
export interface QualifiedSubject {
  readonly context: string
  /** Empty: the context itself. */
  readonly subject: string
}

/** Splits a name as clients write it. */
export function qualifiedSubjectOf(name: string): QualifiedSubject {
  const [, context, subject = ''] = /^:(\.[^:]*|\*)(?::(.*))?$/s.exec(name) ?? []
  return context === undefined ? { context: defaultContext, subject: name } : { context, subject }
}

/** Returns the canonical stored name of a subject, which has no prefix in the default context. */
export function nameOf({ context, subject }: QualifiedSubject): string {
  return context === defaultContext ? subject : `:${context}:${subject}`
}

/**
 * Resolves a subject name in a reference. A name without a context belongs to the context of the referring
 * schema.
 */
export function referredFrom(name: string, referred: string): string {
  const { context, subject } = qualifiedSubjectOf(referred)
  return context === defaultContext
    ? nameOf({ context: qualifiedSubjectOf(name).context, subject })
    : referred
}

/** Whether clients may give this name to a subject. */
export function isValidSubject(name: string): boolean {
  const { context, subject } = qualifiedSubjectOf(name)
  return isValidOwner(name) && subject !== '' && subject !== '*' && context !== globalContext
}

/** Whether a subject or context of this name may have settings. Confluent's registry reserves some names. */
export function isValidOwner(name: string): boolean {
  const { context, subject } = qualifiedSubjectOf(name)
  return (
    !/[\0-\x1f\x7f-\x9f]/.test(name) && context !== '*' && subject !== '__GLOBAL' && subject !== '__EMPTY'
  )
}

/** The settings of this context apply to every context that has no settings of its own. */
export const globalContext = '.__GLOBAL'
