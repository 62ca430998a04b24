// The names of an application's internal topics. Those that hold no store end like changelogs all the same, so that
// the reset tools delete them.

/** Recognizes the internal topics of all deployments of an application by their names, as the reset tools do. */
export function isInternalName(applicationId: string, name: string): boolean {
  const suffix = /-(changelog|repartition|subscription-registration-topic|subscription-response-topic)$/
  return name.startsWith(`${applicationId}-`) && suffix.test(name)
}

export function changelogOf(applicationId: string, store: string): string {
  return `${applicationId}-${store}-changelog`
}

/** See `deployment.ts`. */
export function descriptionsTopicOf(applicationId: string): string {
  return changelogOf(applicationId, 'step-descriptions')
}

/** See `rewound-offsets.ts`. */
export function processedTopicOf(applicationId: string): string {
  return changelogOf(applicationId, 'processed-offsets')
}

/** An empty topic that exists from the first to the last change of `vivarium rewind`. The application refuses to start meanwhile. */
export function rewindMarkerOf(applicationId: string, backupId: string): string {
  return changelogOf(applicationId, `unfinished-rewind-${backupId}`)
}

/** Returns the backup of an application's unfinished rewind, if one of these topics is its marker. */
export function unfinishedRewindAmong(applicationId: string, topics: Iterable<string>): string | null {
  for (const name of topics) {
    const backupId = /-(\d{8}T\d{9}Z)-changelog$/.exec(name)?.[1]
    if (backupId !== undefined && name === rewindMarkerOf(applicationId, backupId)) return backupId
  }
  return null
}
