import { type FindStandIn, standInKey } from '@vivarium/kafka-client/internal'
import { currentActor } from '../actor.ts'
import type { Patches } from './patches.ts'

/** Gives the formats of simulated code the registry of their run, unless the test answers that registry's requests itself. */
export function interceptSchemaRegistries(patches: Patches): void {
  const find: FindStandIn = urls => {
    const actor = currentActor()
    if (actor === undefined) return undefined
    const isAnswered = urls.split(',').some(url => actor.run.http.find(actor, new URL(url.trim())) !== null)
    return isAnswered ? undefined : actor.run.schemas
  }
  patches.define(globalThis, standInKey, { value: find, writable: true })
}
