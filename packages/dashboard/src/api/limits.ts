// Limits that the front end shares with the server. This file imports nothing, so that zod stays out of the
// front end's bundle.

/** The maximum length of an id in a record search. */
export const maxIdLength = 1000

// A list of this length may have lost its older items, and its page says so.
export const maxAuditEntries = 300
export const maxZnodeAuditEvents = 20
export const maxProducers = 500
export const maxRecentAlertChanges = 300
export const maxAlertChangesInRange = 2_000
