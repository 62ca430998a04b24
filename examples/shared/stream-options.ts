import type { App, StartOptions } from 'vivarium/streams'
import { bootstrapServers, dataFolder } from './environment.ts'

/** Returns the options with which all stream applications of the examples run. */
export function streamOptions({ id }: App): StartOptions {
  return {
    bootstrapServers,
    state: { folder: dataFolder('state') },
    // Any instance can then read the tables of all instances.
    queries: {},
    sessionTimeout: '10s',
    // A malformed record must not stop the application, and a wrong clock must not fill the windows of the future.
    onError: { deadLetters: `${id}-dead-letters` },
    maxTimestampAhead: '1m',
  }
}
