import { z } from 'zod'

export const election = z
  .strictObject({
    /**
     * `unclean` elects an out-of-sync replica for a partition without a leader, and loses the records that it
     * lacks.
     */
    type: z.enum(['preferred', 'unclean']),
    /** Without a topic, all partitions of the cluster; without a partition, all of the topic. */
    topic: z.string().min(1).optional(),
    partition: z.number().int().min(0).optional(),
  })
  .refine(({ topic, partition }) => partition === undefined || topic !== undefined, {
    path: ['topic'],
    error: 'is missing: a partition needs its topic',
  })
  .refine(({ type, partition }) => type !== 'unclean' || partition !== undefined, {
    path: ['partition'],
    error: 'is missing: an unclean election can lose records, so it takes one partition at a time',
  })
export type Election = z.output<typeof election>

export interface ElectionResult {
  /** Number of partitions with a new leader, and of those whose election has failed. */
  elected: number
  failed: number
  /** The first 20 errors. */
  errors: string[]
}
