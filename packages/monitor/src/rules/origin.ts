/** Tells the alerts that users' programs raise from those of the rules. */

type Labelled = { labels: Record<string, string> }

/** The value of the label `origin` in a program's alert. */
export const programOrigin = 'program'

export function isRaised({ labels }: Labelled): boolean {
  return labels.origin === programOrigin
}

/**
 * The labels that name parts of the cluster. A program's labels mean what that program wants, so its `group`
 * need not be a consumer group. Only routes and silences read them.
 */
export function subjectsOf(alert: Labelled): Readonly<Record<string, string>> {
  return isRaised(alert) ? {} : alert.labels
}
