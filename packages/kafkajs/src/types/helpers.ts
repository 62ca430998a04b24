// Types of the adapter that kafkajs does not export.

// biome-ignore lint/suspicious/noExplicitAny: programs for kafkajs use these values without a cast
export type Untyped = any

/** Without `partitions`, the whole topic. */
export type PausedTopic = { topic: string; partitions?: number[] }
