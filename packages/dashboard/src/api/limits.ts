// Limits that the page shares with the server. This file imports nothing, so that the page does not bundle
// zod.

/** The maximum length of an id in a record search. */
export const maxIdLength = 1000
