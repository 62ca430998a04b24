// Internal exports for `@vivarium/testing`. They may change in any release.

export { Chance } from './chance.ts'
export type { Machine } from './machine.ts'
export { World } from './world.ts'
