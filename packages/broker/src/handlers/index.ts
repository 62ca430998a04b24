import type { Handler, PipelinedHandler } from '../requests/handler.ts'
import * as requests from './all.ts'

/** All supported requests, by API key. ApiVersions is derived from this list. */
export const handlers: readonly (Handler | PipelinedHandler)[] = Object.values(requests)
  .map(({ default: service, permission }) => ({ ...service, permission }))
  .sort((a, b) => a.api.key - b.api.key)
