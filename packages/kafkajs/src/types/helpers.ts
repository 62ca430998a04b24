// Types of the adapter that kafkajs does not export.
import type { Admin } from './admin.ts'

/** The first argument of a method of `Admin`. */
export type AdminArgument<Name extends Exclude<keyof Admin, 'events'>> = Parameters<Admin[Name]>[0]

// biome-ignore lint/suspicious/noExplicitAny: programs for kafkajs use these values without a cast
export type Untyped = any

/** Without `partitions`, the whole topic. */
export type PausedTopic = { topic: string; partitions?: number[] }
