// Limits that the front end shares with the server. This file imports nothing, so that zod stays out of the
// front end's bundle.

/** The maximum length of an id in a record search. */
export const maxIdLength = 1000
